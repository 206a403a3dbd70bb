/**
 * The hash of the password `secret` at bcrypt's lowest cost, as etcd's API takes it. At the default cost, a
 * new process on a busy machine may need longer for a hash than a call may take.
 */
export const hashedPassword: string = btoa(
  "$2a$04$HcN8jvODqs1Bwq6yRfdsl.1WS81TyH9sPo0S6lPUSSJIKmTTqMmRq",
);
