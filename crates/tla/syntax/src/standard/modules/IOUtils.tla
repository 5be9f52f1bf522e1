------------------------------- MODULE IOUtils -------------------------------
\* Access to files, commands and the environment. A trace spec may read them with IOEnv and Deserialize. The operators that
\* write files or run commands return an error, because evaluation must depend only on the spec.
LOCAL INSTANCE Integers
LOCAL INSTANCE Sequences
LOCAL INSTANCE TLC

\* Convert a string to an integer. Built in.
atoi(str) == CHOOSE n \in Int : ToString(n) = str

\* Convert a natural number to a string and pad it with zeros.
zeroPadN(n, width) ==
    LET RECURSIVE Padded(_)
        Padded(text) == IF Len(text) >= width THEN text ELSE Padded("0" \o text)
    IN Padded(ToString(n))

IOEnv == CHOOSE env : TRUE
IOSerialize(val, absoluteFilename, compress) == TRUE
IODeserialize(absoluteFilename, compressed) == CHOOSE value : TRUE
Serialize(value, dest, options) == CHOOSE result : TRUE
Deserialize(src, options) == CHOOSE value : TRUE
IOExec(command) == CHOOSE result : TRUE
IOEnvExec(env, command) == CHOOSE result : TRUE
IOExecTemplate(commandTemplate, parameters) == CHOOSE result : TRUE
IOEnvExecTemplate(env, commandTemplate, parameters) == CHOOSE result : TRUE
==============================================================================
