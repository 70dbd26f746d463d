// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using static Swarm.Core.SwarmErrorCode;

namespace Swarm.Compose;

/// <summary>
/// The rules for Compose files. The first argument of each rule is the place of the error: the file, the line and the key, for example
/// <c>compose.yml:7: services.web.ports</c>.
/// </summary>
public static class ComposeRules
{
    /// <summary>A file can be read. Arguments: the path, and the reason.</summary>
    public static readonly SpecRule Unreadable = new("compose-unreadable", InvalidArgument, "cannot read {0}: {1}");

    /// <summary>A file is valid YAML. Arguments: the place, and the error.</summary>
    public static readonly SpecRule Yaml = new("compose-yaml", InvalidArgument, "{0}: this is not valid YAML: {1}");

    /// <summary>The size of a file is limited. Arguments: the place, the maximum number of values, and the maximum number of levels.</summary>
    public static readonly SpecRule Size = new(
        "compose-size",
        InvalidArgument,
        "{0}: the file is too large: a file can have {1} values and {2} levels"
    );

    /// <summary>A mapping has each key only once. Arguments: the place.</summary>
    public static readonly SpecRule RepeatedKey = new(
        "compose-repeated-key",
        InvalidArgument,
        "{0} is already in this mapping: remove one of the keys"
    );

    /// <summary>All keys are known. Arguments: the place of the first unknown key, and what to do.</summary>
    public static readonly SpecRule UnknownKey = new("compose-unknown-key", InvalidArgument, "{0} is not a key of Compose files{1}");

    /// <summary>A value is a text, a list or a mapping, as its key needs it. Arguments: the place, the expected kind, and the kind.</summary>
    public static readonly SpecRule Kind = new("compose-kind", InvalidArgument, "{0} must be {1}, not {2}");

    /// <summary>A value is valid. Arguments: the place, and the problem.</summary>
    public static readonly SpecRule Value = new("compose-value", InvalidArgument, "{0}: {1}");

    /// <summary>A dollar sign starts a variable, or a second dollar sign follows. Arguments: the place, and the text.</summary>
    public static readonly SpecRule Template = new(
        "compose-template",
        InvalidArgument,
        "{0}: there is no valid variable in \"{1}\": use ${{NAME}} for a variable, or $$ for a dollar sign"
    );

    /// <summary>A required variable has a value. Arguments: the place, the variable, and the text of the file for this error.</summary>
    public static readonly SpecRule Variable = new("compose-variable", InvalidArgument, "{0}: the variable {1} needs a value{2}");

    /// <summary>A service uses only objects of the same file. Arguments: the place, the kind of the object, and its key.</summary>
    public static readonly SpecRule Undefined = new(
        "compose-undefined",
        InvalidArgument,
        "{0}: there is no {1} \"{2}\": add it to the section {1}s of the file"
    );

    /// <summary>The name of a stack is valid. Arguments: the name.</summary>
    public static readonly SpecRule StackName = new(
        "compose-stack-name",
        InvalidArgument,
        "\"{0}\" is not a name for a stack: use letters, digits, '-' and '_'"
    );

    /// <summary>Files and services do not need themselves. Arguments: the place, and the names in a circle.</summary>
    public static readonly SpecRule Circle = new("compose-circle", InvalidArgument, "{0}: these need each other: {1}");
}
