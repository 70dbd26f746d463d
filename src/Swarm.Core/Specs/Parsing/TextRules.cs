// SPDX-License-Identifier: Apache-2.0
using static Swarm.Core.SwarmErrorCode;

namespace Swarm.Core;

/// <summary>
/// Syntax rules for the strings that specs are parsed from. Messages describe the expected format but omit the full input, so callers
/// should add the value and where it came from.
/// </summary>
internal static class TextRules
{
    /// <summary>Quotes must be closed.</summary>
    public static readonly SpecRule Quote = new("text-quote", InvalidArgument, "the closing quote is missing");

    /// <summary>A duration must use Go's syntax.</summary>
    public static readonly SpecRule Duration = new("text-duration", InvalidArgument, "use a duration such as 10s or 1h30m");

    /// <summary>A size must be a number with an optional unit.</summary>
    public static readonly SpecRule Bytes = new("text-bytes", InvalidArgument, "use a number of bytes such as 512m or 1g");

    /// <summary>A CPU count must be a number below one million.</summary>
    public static readonly SpecRule Cpus = new("text-cpus", InvalidArgument, "use a number of CPUs such as 0.5");

    /// <summary>A CPU count can have at most nine decimal places.</summary>
    public static readonly SpecRule CpuDigits = new("text-cpu-digits", InvalidArgument, "use at most nine decimal places, such as 0.5");

    /// <summary>A ratio must be from 0 to 1.</summary>
    public static readonly SpecRule Ratio = new("text-ratio", InvalidArgument, "use a number from 0 to 1, such as 0.25");

    /// <summary>A file mode must be octal and in range. Arguments: the input and the maximum mode.</summary>
    public static readonly SpecRule FileMode = new("text-mode", InvalidArgument, "{0} is not an octal mode such as 0440 (at most {1})");

    /// <summary>A named port must use the short or long syntax.</summary>
    public static readonly SpecRule PortForm = new(
        "text-port",
        InvalidArgument,
        "use NAME:TARGET[/PROTOCOL][:PUBLISHED], or target=80,published=8080,mode=host,protocol=tcp,name=web"
    );

    /// <summary>A port field must not be repeated. Argument: the field.</summary>
    public static readonly SpecRule DuplicatePortField = new("text-port-repeated", InvalidArgument, "{0} is specified twice");

    /// <summary>A port number must be in range. Argument: the input.</summary>
    public static readonly SpecRule PortNumber = new("text-port-number", InvalidArgument, "{0} is not a port number from 0 to 65535");

    /// <summary>The protocol must be supported. Argument: the input.</summary>
    public static readonly SpecRule PortProtocol = new(
        "text-port-protocol",
        InvalidArgument,
        "{0} is not a valid protocol: use tcp, udp or sctp"
    );

    /// <summary>The target and published ports must use the same protocol.</summary>
    public static readonly SpecRule PortProtocols = new("text-port-protocols", InvalidArgument, "it has two different protocols");

    /// <summary>The publish mode must be host or ingress.</summary>
    public static readonly SpecRule PortMode = new(
        "text-port-mode",
        InvalidArgument,
        "the mode must be host or ingress, such as target=80,mode=host"
    );

    /// <summary>A published port must use the short or long syntax.</summary>
    public static readonly SpecRule PublishForm = new(
        "text-publish",
        InvalidArgument,
        "use [ADDRESS:]PUBLISHED:TARGET[/PROTOCOL], such as 30000:80, or published=30000,target=80,protocol=tcp,mode=ingress,local=true"
    );

    /// <summary>The published and target port ranges must be the same length. Arguments: the two ranges.</summary>
    internal static readonly SpecRule PublishRange = new(
        "text-publish-range",
        InvalidArgument,
        "the ranges {0} and {1} have different lengths"
    );

    /// <summary>The host address must be an IP address. Argument: the input.</summary>
    public static readonly SpecRule PublishAddress = new(
        "text-publish-address",
        InvalidArgument,
        "{0} is not a valid IP address: use a mapping such as 10.0.0.5:30000:80"
    );

    /// <summary>Local-only forwarding requires ingress mode.</summary>
    internal static readonly SpecRule PublishLocal = new(
        "text-publish-local",
        InvalidArgument,
        "local=true works only with mode=ingress: with mode=host, each node uses only its own tasks"
    );

    /// <summary>Client address translation requires ingress mode.</summary>
    internal static readonly SpecRule PublishKeepAddress = new(
        "text-publish-keep-address",
        InvalidArgument,
        "keep-address=false works only with mode=ingress: with mode=host, tasks always see the client address"
    );

    /// <summary>Mappings to the same target port must use the same options. Argument: the port.</summary>
    internal static readonly SpecRule PublishOptionsShared = new(
        "text-publish-options-shared",
        InvalidArgument,
        "target port {0} is published more than once: use the same address and the same values of local and keep-address for each of them"
    );

    /// <summary>A subnet must be in CIDR notation.</summary>
    public static readonly SpecRule Subnet = new("text-subnet", InvalidArgument, "use CIDR notation, such as 10.5.0.0/24");

    /// <summary>An IP address must be well formed.</summary>
    public static readonly SpecRule Address = new("text-address", InvalidArgument, "use an IP address, such as 10.5.0.1");

    /// <summary>A mount field must be recognized. Argument: the field.</summary>
    public static readonly SpecRule MountField = new(
        "text-mount-field",
        InvalidArgument,
        "{0} is not a valid field: use fields such as type=volume,source=data,target=/data,readonly"
    );

    /// <summary>A mount must have a target.</summary>
    public static readonly SpecRule MountTarget = new(
        "text-mount-target",
        InvalidArgument,
        "the target is missing: use fields such as type=volume,source=data,target=/data,readonly"
    );

    /// <summary>The mount type must be supported.</summary>
    public static readonly SpecRule MountType = new(
        "text-mount-type",
        InvalidArgument,
        "the type must be volume, bind, tmpfs, npipe or cluster"
    );

    /// <summary>The bind propagation mode must be supported.</summary>
    public static readonly SpecRule MountPropagation = new(
        "text-mount-propagation",
        InvalidArgument,
        "the propagation must be rprivate, private, rshared, shared, rslave or slave"
    );

    /// <summary>A mount's fields must match its type. Arguments: the fields and the type that supports them.</summary>
    public static readonly SpecRule MountOptions = new("text-mount-options", InvalidArgument, "{0} apply only to type {1}: add type={1}");

    /// <summary>A Boolean field must be true or false. Argument: the field.</summary>
    public static readonly SpecRule TrueOrFalse = new("text-true-or-false", InvalidArgument, "use {0}=true or {0}=false");

    /// <summary>An external CA must specify the CFSSL protocol and a URL.</summary>
    public static readonly SpecRule ExternalCa = new(
        "text-external-ca",
        InvalidArgument,
        "use protocol=cfssl,url=https://HOST:PORT/api/v1/cfssl/sign, and cacert=FILE if the CA uses a different root certificate"
    );

    /// <summary>A hosts entry must have the form NAME:ADDRESS.</summary>
    public static readonly SpecRule Host = new("text-host", InvalidArgument, "use NAME:ADDRESS, such as database:10.0.0.5");

    /// <summary>Registry credentials must be base64-encoded JSON.</summary>
    public static readonly SpecRule RegistryCredentials = new(
        "text-registry-credentials",
        InvalidArgument,
        "the registry credentials are not base64-encoded JSON"
    );

    /// <summary>A security option must be recognized. Argument: the input.</summary>
    public static readonly SpecRule SecurityOption = new(
        "text-security-option",
        InvalidArgument,
        "'{0}' is not a valid security option: use no-new-privileges, seccomp=PROFILE, apparmor=PROFILE, label=type:TYPE or "
            + "credentialspec=file://NAME"
    );

    /// <summary>A seccomp profile must be valid JSON.</summary>
    public static readonly SpecRule SeccompProfile = new(
        "text-seccomp",
        InvalidArgument,
        "the seccomp profile is not valid JSON: use unconfined, builtin or the contents of a profile"
    );

    /// <summary>A placement preference must have the form spread=LABEL.</summary>
    public static readonly SpecRule Spread = new(
        "text-spread",
        InvalidArgument,
        "use spread=LABEL with a node or engine label, such as spread=node.labels.zone"
    );
}
