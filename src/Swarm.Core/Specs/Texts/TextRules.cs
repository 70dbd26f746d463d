// SPDX-License-Identifier: Apache-2.0
using static Swarm.Core.SwarmErrorCode;

namespace Swarm.Core;

/// <summary>
/// The rules for texts from which specs are created. Each message describes the valid format. It does not repeat the complete text, so a
/// program must add the text and its place.
/// </summary>
internal static class TextRules
{
    /// <summary>A quoted text ends with a quote.</summary>
    public static readonly SpecRule Quote = new("text-quote", InvalidArgument, "the closing quote is missing");

    /// <summary>The format of durations.</summary>
    public static readonly SpecRule Duration = new("text-duration", InvalidArgument, "use a duration such as 10s or 1h30m");

    /// <summary>The format of sizes.</summary>
    public static readonly SpecRule Bytes = new("text-bytes", InvalidArgument, "use a number of bytes such as 512m or 1g");

    /// <summary>The format of a number of CPUs.</summary>
    public static readonly SpecRule Cpus = new("text-cpus", InvalidArgument, "use a number of CPUs such as 0.5");

    /// <summary>The precision of a number of CPUs.</summary>
    public static readonly SpecRule CpuDigits = new(
        "text-cpu-digits",
        InvalidArgument,
        "use at most nine digits after the point, such as 0.5"
    );

    /// <summary>The format of ratios.</summary>
    public static readonly SpecRule Ratio = new("text-ratio", InvalidArgument, "use a number from 0 to 1, such as 0.25");

    /// <summary>The format of file modes. Arguments: the text, and the highest mode.</summary>
    public static readonly SpecRule FileMode = new("text-mode", InvalidArgument, "{0} is not an octal mode such as 0440 (at most {1})");

    /// <summary>The two formats of ports.</summary>
    public static readonly SpecRule PortForm = new(
        "text-port",
        InvalidArgument,
        "use NAME:TARGET[/PROTOCOL][:PUBLISHED], or target=80,published=8080,mode=host,protocol=tcp,name=web"
    );

    /// <summary>A field of a port occurs once. Arguments: the field.</summary>
    public static readonly SpecRule PortRepeated = new("text-port-repeated", InvalidArgument, "it has {0} twice");

    /// <summary>The range of port numbers. Arguments: the text.</summary>
    public static readonly SpecRule PortNumber = new("text-port-number", InvalidArgument, "{0} is not a port number from 0 to 65535");

    /// <summary>The known protocols. Arguments: the text.</summary>
    public static readonly SpecRule PortProtocol = new(
        "text-port-protocol",
        InvalidArgument,
        "{0} is not a protocol: use tcp, udp or sctp"
    );

    /// <summary>The target port and the published port have the same protocol.</summary>
    public static readonly SpecRule PortProtocols = new("text-port-protocols", InvalidArgument, "it has two different protocols");

    /// <summary>The known modes of published ports.</summary>
    public static readonly SpecRule PortMode = new(
        "text-port-mode",
        InvalidArgument,
        "the mode must be host or ingress, such as target=80,mode=host"
    );

    /// <summary>The formats of published ports.</summary>
    public static readonly SpecRule PublishForm = new(
        "text-publish",
        InvalidArgument,
        "use [ADDRESS:]PUBLISHED:TARGET[/PROTOCOL], such as 30000:80, or published=30000,target=80,protocol=tcp,mode=ingress,local=true"
    );

    /// <summary>A range of published ports has as many ports as the range of target ports. Arguments: the two ranges.</summary>
    internal static readonly SpecRule PublishRange = new(
        "text-publish-range",
        InvalidArgument,
        "the ranges {0} and {1} have different lengths"
    );

    /// <summary>A port is published on an IP address of the nodes. Arguments: the text.</summary>
    public static readonly SpecRule PublishAddress = new(
        "text-publish-address",
        InvalidArgument,
        "{0} is not an IP address, such as in 10.0.0.5:30000:80"
    );

    /// <summary>Only a port that all nodes publish can be limited to the tasks of the same node.</summary>
    internal static readonly SpecRule PublishLocal = new(
        "text-publish-local",
        InvalidArgument,
        "local=true works only with mode=ingress: with mode=host, each node uses only its own tasks"
    );

    /// <summary>Only a port that all nodes publish can translate the addresses of clients.</summary>
    internal static readonly SpecRule PublishKeepAddress = new(
        "text-publish-keep-address",
        InvalidArgument,
        "keep-address=false works only with mode=ingress: with mode=host, tasks always see the address of the client"
    );

    /// <summary>All publications of a port of the tasks have the same options. Arguments: the port.</summary>
    internal static readonly SpecRule PublishOptionsShared = new(
        "text-publish-options-shared",
        InvalidArgument,
        "port {0} of the tasks is published more than once: use the same address and the same values of local and keep-address for each of them"
    );

    /// <summary>The format of ranges of addresses.</summary>
    public static readonly SpecRule Subnet = new(
        "text-subnet",
        InvalidArgument,
        "use an address and the prefix length, such as 10.5.0.0/24"
    );

    /// <summary>The format of IP addresses.</summary>
    public static readonly SpecRule Address = new("text-address", InvalidArgument, "use an IP address, such as 10.5.0.1");

    /// <summary>The known fields of mounts. Arguments: the field.</summary>
    public static readonly SpecRule MountField = new(
        "text-mount-field",
        InvalidArgument,
        "{0} is not a valid field: use fields such as type=volume,source=data,target=/data,readonly"
    );

    /// <summary>A mount has a target.</summary>
    public static readonly SpecRule MountTarget = new(
        "text-mount-target",
        InvalidArgument,
        "the target is missing: use fields such as type=volume,source=data,target=/data,readonly"
    );

    /// <summary>The known types of mounts.</summary>
    public static readonly SpecRule MountType = new(
        "text-mount-type",
        InvalidArgument,
        "the type must be volume, bind, tmpfs, npipe or cluster"
    );

    /// <summary>The known propagation modes of bind mounts.</summary>
    public static readonly SpecRule MountPropagation = new(
        "text-mount-propagation",
        InvalidArgument,
        "the propagation must be rprivate, private, rshared, shared, rslave or slave"
    );

    /// <summary>A mount has only fields of its type. Arguments: the fields, and the type that supports them.</summary>
    public static readonly SpecRule MountOptions = new(
        "text-mount-options",
        InvalidArgument,
        "{0} work only for the type {1}: add type={1}"
    );

    /// <summary>The values of a field that can be true or false. Arguments: the field.</summary>
    public static readonly SpecRule TrueOrFalse = new("text-true-or-false", InvalidArgument, "use {0}=true or {0}=false");

    /// <summary>The format of external certificate authorities.</summary>
    public static readonly SpecRule ExternalCa = new(
        "text-external-ca",
        InvalidArgument,
        "use protocol=cfssl,url=https://HOST:PORT/api/v1/cfssl/sign, and cacert=FILE if the authority has another root certificate"
    );

    /// <summary>The format of additional hosts.</summary>
    public static readonly SpecRule Host = new("text-host", InvalidArgument, "use NAME:ADDRESS, such as database:10.0.0.5");

    /// <summary>The format of registry credentials.</summary>
    public static readonly SpecRule RegistryCredentials = new(
        "text-registry-credentials",
        InvalidArgument,
        "the registry credentials are not JSON in base64"
    );

    /// <summary>The known security options of containers. Arguments: the text.</summary>
    public static readonly SpecRule SecurityOption = new(
        "text-security-option",
        InvalidArgument,
        "'{0}' is not a security option: use no-new-privileges, seccomp=PROFILE, apparmor=PROFILE, label=type:TYPE or credentialspec=file://NAME"
    );

    /// <summary>A seccomp profile is JSON.</summary>
    public static readonly SpecRule SeccompProfile = new(
        "text-seccomp",
        InvalidArgument,
        "the seccomp profile is not valid JSON: use unconfined, builtin or the text of a profile"
    );

    /// <summary>The format of placement preferences.</summary>
    public static readonly SpecRule Spread = new(
        "text-spread",
        InvalidArgument,
        "use spread=LABEL with a label of the node or of its engine, such as spread=node.labels.zone"
    );
}
