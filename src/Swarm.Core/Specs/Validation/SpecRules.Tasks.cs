// SPDX-License-Identifier: Apache-2.0
using static Swarm.Core.SwarmErrorCode;

namespace Swarm.Core;

/// <content>Rules for tasks.</content>
public static partial class SpecRules
{
    /// <summary>A task must specify a container or a generic runtime.</summary>
    public static readonly SpecRule RuntimePresent = new("runtime-present", InvalidArgument, "TaskSpec: missing runtime");

    /// <summary>A service cannot run network attachment tasks.</summary>
    public static readonly SpecRule RuntimeKnown = new(
        "runtime-known",
        Unimplemented,
        "RuntimeSpec: unimplemented runtime in service spec"
    );

    /// <summary>A CPU limit or reservation must be at least 0.001 CPUs. Argument: the number of CPUs.</summary>
    public static readonly SpecRule CpuFloor = new("cpu-floor", InvalidArgument, "invalid cpu value {0}: Must be at least 0.001");

    /// <summary>A memory limit or reservation must be at least 4 MiB. Argument: the number of bytes.</summary>
    public static readonly SpecRule MemoryFloor = new("memory-floor", InvalidArgument, "invalid memory value {0}: Must be at least 4MiB");

    /// <summary>A generic resource must have a name or a positive count. Argument: the kind.</summary>
    public static readonly SpecRule GenericResource = new(
        "generic-resource",
        InvalidArgument,
        "invalid generic resource {0}: its count must be at least 1"
    );

    /// <summary>The restart delay must not be negative.</summary>
    public static readonly SpecRule RestartDelay = new("restart-delay", InvalidArgument, "TaskSpec: restart-delay cannot be negative");

    /// <summary>The restart window must not be negative.</summary>
    public static readonly SpecRule RestartWindow = new("restart-window", InvalidArgument, "TaskSpec: restart-window cannot be negative");

    /// <summary>A placement constraint must have the form KEY==VALUE or KEY!=VALUE. Arguments: the error and the constraint.</summary>
    public static readonly SpecRule Constraint = new("constraint", InvalidArgument, "{0}");

    /// <summary>
    /// Each command-line argument and environment variable must fit Linux's length limit. Arguments: the field name, its length in bytes,
    /// and the maximum.
    /// </summary>
    public static readonly SpecRule TextLength = new(
        "text-length",
        InvalidArgument,
        "{0} is {1} bytes, but Linux accepts at most {2}: use a config or a secret for large values"
    );

    /// <summary>A container must specify an image.</summary>
    public static readonly SpecRule ImagePresent = new("image-present", InvalidArgument, "ContainerSpec: image reference must be provided");

    /// <summary>An image reference must have the form [HOST[:PORT]/]PATH[:TAG][@DIGEST]. Argument: the reference.</summary>
    public static readonly SpecRule ImageForm = new("image-form", InvalidArgument, "ContainerSpec: \"{0}\" is not a valid repository/tag");

    /// <summary>A stop signal must be a signal name or a number from 1 to 64. Arguments: the spec section and the signal.</summary>
    public static readonly SpecRule StopSignal = new(
        "stop-signal",
        InvalidArgument,
        "{0}: \"{1}\" is not a valid signal: use a name such as SIGTERM, or a number from 1 to 64"
    );

    /// <summary>The stop grace period must not be negative. Argument: the spec section.</summary>
    public static readonly SpecRule StopGrace = new("stop-grace", InvalidArgument, "{0}: stop grace period cannot be negative");

    /// <summary>A container's DNS server must be an IP address. Argument: the value.</summary>
    public static readonly SpecRule DnsServer = new(
        "dns-server",
        InvalidArgument,
        "DNS server '{0}' must be an IP address without a port, such as 10.0.0.2. Correct it, or remove it from an existing "
            + "service with --dns-rm"
    );

    /// <summary>Health check durations must be zero or at least 1 ms. Argument: the field name.</summary>
    public static readonly SpecRule HealthTime = new(
        "health-time",
        InvalidArgument,
        "ContainerSpec: {0} in HealthConfig cannot be less than 1ms"
    );

    /// <summary>The health check retry count must not be negative.</summary>
    public static readonly SpecRule HealthRetries = new(
        "health-retries",
        InvalidArgument,
        "ContainerSpec: Retries in HealthConfig cannot be negative"
    );

    /// <summary>A mount must have a target path.</summary>
    public static readonly SpecRule MountTarget = new("mount-target", InvalidArgument, "ContainerSpec: mount target must be provided");

    /// <summary>Mount targets must be unique. Argument: the target path.</summary>
    public static readonly SpecRule MountDuplicate = new("mount-duplicate", InvalidArgument, "ContainerSpec: duplicate mount point: {0}");

    /// <summary>Bind, npipe and cluster mounts must have a source. Arguments: the mount type and the target path.</summary>
    public static readonly SpecRule MountSource = new("mount-source", InvalidArgument, "ContainerSpec: {0} mount {1} needs a source");

    /// <summary>A tmpfs size must not be negative. Argument: the target path.</summary>
    public static readonly SpecRule MountSize = new(
        "mount-size",
        InvalidArgument,
        "ContainerSpec: size of tmpfs mount {0} cannot be negative"
    );

    /// <summary>A cluster volume requires the <c>cluster</c> mount type. Arguments: the source and the mount type.</summary>
    public static readonly SpecRule MountClusterVolume = new(
        "mount-cluster",
        InvalidArgument,
        "ContainerSpec: {0} is a cluster volume: mount it with type cluster, not {1}"
    );

    /// <summary>A secret or config reference must be complete. Arguments: the kind and the missing field.</summary>
    public static readonly SpecRule SecretReference = new("secret-reference", InvalidArgument, "malformed {0} reference: {1}");

    /// <summary>A secret or config reference must have a target. Argument: the kind.</summary>
    public static readonly SpecRule SecretTargetPresent = new(
        "secret-target-present",
        InvalidArgument,
        "malformed {0} reference: no target provided"
    );

    /// <summary>A secret or config target must name a file. Argument: the kind.</summary>
    public static readonly SpecRule SecretFileName = new(
        "secret-file-name",
        InvalidArgument,
        "malformed {0} reference: no file target name provided"
    );

    /// <summary>Two secrets, or two configs, cannot target the same file. Arguments: the kind, the two names, and the file.</summary>
    public static readonly SpecRule SecretTarget = new(
        "secret-target",
        InvalidArgument,
        "{0} references '{1}' and '{2}' have a conflicting target: '{3}'"
    );

    /// <summary>
    /// A generic runtime kind must have at least 3 characters and cannot be "container" or "attachment". Argument: the kind.
    /// </summary>
    public static readonly SpecRule GenericKind = new(
        "generic-kind",
        InvalidArgument,
        "Generic runtime: kind \"{0}\" must have at least 3 characters, and must not be container or attachment"
    );

    /// <summary>A generic runtime must have a payload.</summary>
    public static readonly SpecRule GenericPayload = new("generic-payload", InvalidArgument, "Generic runtime: payload must be provided");

    /// <summary>A generic task's resource reference must have an ID and refer to a secret, config or cluster volume.</summary>
    public static readonly SpecRule ResourceReference = new(
        "resource-reference",
        InvalidArgument,
        "TaskSpec: a resource reference must have an ID, and the type secret, config or volume"
    );

    /// <summary>A process payload must be a <c>swarm.ext.v1.ProcessSpec</c>.</summary>
    public static readonly SpecRule ProcessPayload = new(
        "process-payload",
        InvalidArgument,
        "Process: the payload is not a swarm.ext.v1.ProcessSpec"
    );

    /// <summary>A process must specify a command.</summary>
    public static readonly SpecRule ProcessCommand = new("process-command", InvalidArgument, "Process: command must be provided");

    /// <summary>Strings in a process spec must not contain null characters. Argument: the field name.</summary>
    public static readonly SpecRule ProcessText = new("process-text", InvalidArgument, "Process: {0} must not contain a null character");

    /// <summary>An environment variable must have the form NAME=VALUE. Argument: the variable.</summary>
    public static readonly SpecRule ProcessEnvironment = new(
        "process-env",
        InvalidArgument,
        "Process: environment variable \"{0}\" must have the form NAME=VALUE"
    );

    /// <summary>A process's working directory must be an absolute path. Argument: the directory.</summary>
    public static readonly SpecRule ProcessDirectory = new(
        "process-dir",
        InvalidArgument,
        "Process: working directory {0} must be an absolute path"
    );

    /// <summary>A process's user must have the form USER or USER:GROUP. Argument: the user.</summary>
    public static readonly SpecRule ProcessUser = new(
        "process-user",
        InvalidArgument,
        "Process: user \"{0}\" must have the form USER or USER:GROUP"
    );
}
