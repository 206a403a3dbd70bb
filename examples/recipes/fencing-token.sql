CREATE TABLE reports (
  id    text PRIMARY KEY,
  body  text NOT NULL,
  fence bigint NOT NULL DEFAULT 0
);
