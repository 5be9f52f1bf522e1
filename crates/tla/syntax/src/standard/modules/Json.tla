-------------------------------- MODULE Json --------------------------------
\* Conversion of values to JSON. Records and functions become objects; sequences and sets become
\* arrays. All operators are built in. They read only the files that the command line names.
\* Operators that write files return an error.

ToJson(value) == CHOOSE text \in STRING : TRUE
ToJsonArray(value) == CHOOSE text \in STRING : TRUE
ToJsonObject(value) == CHOOSE text \in STRING : TRUE

JsonSerialize(absoluteFilename, value) == TRUE
JsonDeserialize(absoluteFilename) == CHOOSE value : TRUE
ndJsonSerialize(absoluteFilename, value) == TRUE
ndJsonDeserialize(absoluteFilename) == CHOOSE value : TRUE
==============================================================================
