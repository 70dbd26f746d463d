// SPDX-License-Identifier: Apache-2.0
using static Swarm.Core.SwarmErrorCode;

namespace Swarm.Core;

/// <content>Rules of tasks.</content>
public static partial class SpecRules
{
    /// <summary>A task needs a runtime: a container or a generic runtime.</summary>
    public static readonly SpecRule RuntimePresent = new("runtime-present", InvalidArgument, "TaskSpec: missing runtime");

    /// <summary>A service cannot run attachments of external containers.</summary>
    public static readonly SpecRule RuntimeKnown = new(
        "runtime-known",
        Unimplemented,
        "RuntimeSpec: unimplemented runtime in service spec"
    );

    /// <summary>A CPU limit or reservation is at least 0.001 CPUs. Arguments: the number of CPUs.</summary>
    public static readonly SpecRule CpuFloor = new("cpu-floor", InvalidArgument, "invalid cpu value {0}: Must be at least 0.001");

    /// <summary>A memory limit or reservation is at least 4 MiB. Arguments: the number of bytes.</summary>
    public static readonly SpecRule MemoryFloor = new("memory-floor", InvalidArgument, "invalid memory value {0}: Must be at least 4MiB");

    /// <summary>A generic resource has a name, or a count of at least 1. Arguments: the kind.</summary>
    public static readonly SpecRule GenericResource = new(
        "generic-resource",
        InvalidArgument,
        "invalid generic resource {0}: its count must be at least 1"
    );

    /// <summary>The restart delay is not negative.</summary>
    public static readonly SpecRule RestartDelay = new("restart-delay", InvalidArgument, "TaskSpec: restart-delay cannot be negative");

    /// <summary>The time window for restarts is not negative.</summary>
    public static readonly SpecRule RestartWindow = new("restart-window", InvalidArgument, "TaskSpec: restart-window cannot be negative");

    /// <summary>A placement constraint has the form KEY==VALUE or KEY!=VALUE. Arguments: the error, and the constraint.</summary>
    public static readonly SpecRule Constraint = new("constraint", InvalidArgument, "{0}");

    /// <summary>
    /// Linux limits the length of each argument and each environment variable of a program. Arguments: the name of the text, its length in
    /// bytes, and the maximum.
    /// </summary>
    public static readonly SpecRule TextLength = new(
        "text-length",
        InvalidArgument,
        "{0} has {1} bytes, but Linux accepts at most {2}: use a config or a secret for large values"
    );

    /// <summary>A container needs an image.</summary>
    public static readonly SpecRule ImagePresent = new("image-present", InvalidArgument, "ContainerSpec: image reference must be provided");

    /// <summary>An image has the form [HOST[:PORT]/]PATH[:TAG][@DIGEST]. Arguments: the image.</summary>
    public static readonly SpecRule ImageForm = new("image-form", InvalidArgument, "ContainerSpec: \"{0}\" is not a valid repository/tag");

    /// <summary>A stop signal is a name or a number from 1 to 64. Arguments: the part of the spec, and the signal.</summary>
    public static readonly SpecRule StopSignal = new(
        "stop-signal",
        InvalidArgument,
        "{0}: \"{1}\" is not a signal: use a name such as SIGTERM, or a number from 1 to 64"
    );

    /// <summary>The stop grace period is not negative. Arguments: the part of the spec.</summary>
    public static readonly SpecRule StopGrace = new("stop-grace", InvalidArgument, "{0}: stop grace period cannot be negative");

    /// <summary>A duration of a health check is 0 or at least 1 ms. Arguments: the name of the value.</summary>
    public static readonly SpecRule HealthTime = new(
        "health-time",
        InvalidArgument,
        "ContainerSpec: {0} in HealthConfig cannot be less than 1ms"
    );

    /// <summary>The number of retries of a health check is not negative.</summary>
    public static readonly SpecRule HealthRetries = new(
        "health-retries",
        InvalidArgument,
        "ContainerSpec: Retries in HealthConfig cannot be negative"
    );

    /// <summary>A mount needs a path in the container.</summary>
    public static readonly SpecRule MountTarget = new("mount-target", InvalidArgument, "ContainerSpec: mount target must be provided");

    /// <summary>Each path in the container has only one mount. Arguments: the path.</summary>
    public static readonly SpecRule MountDuplicate = new("mount-duplicate", InvalidArgument, "ContainerSpec: duplicate mount point: {0}");

    /// <summary>Mounts of the types bind, npipe and cluster need a source. Arguments: the type, and the path in the container.</summary>
    public static readonly SpecRule MountSource = new("mount-source", InvalidArgument, "ContainerSpec: {0} mount {1} needs a source");

    /// <summary>The size of a file system in memory is not negative. Arguments: the path in the container.</summary>
    public static readonly SpecRule MountSize = new(
        "mount-size",
        InvalidArgument,
        "ContainerSpec: size of tmpfs mount {0} cannot be negative"
    );

    /// <summary>A cluster volume needs a mount of the type cluster. Arguments: the source, and the type of the mount.</summary>
    public static readonly SpecRule MountClusterVolume = new(
        "mount-cluster",
        InvalidArgument,
        "ContainerSpec: {0} is a cluster volume: mount it with type cluster, not {1}"
    );

    /// <summary>A reference to a secret or config is complete. Arguments: the kind, and the missing part.</summary>
    public static readonly SpecRule SecretReference = new("secret-reference", InvalidArgument, "malformed {0} reference: {1}");

    /// <summary>A reference to a secret or a config has a target. Arguments: the kind.</summary>
    public static readonly SpecRule SecretTargetPresent = new(
        "secret-target-present",
        InvalidArgument,
        "malformed {0} reference: no target provided"
    );

    /// <summary>The target of a secret or a config is the name of a file. Arguments: the kind.</summary>
    public static readonly SpecRule SecretFileName = new(
        "secret-file-name",
        InvalidArgument,
        "malformed {0} reference: no file target name provided"
    );

    /// <summary>Each file in the container has only one source. Arguments: the kind, the names of the two objects, and the file.</summary>
    public static readonly SpecRule SecretTarget = new(
        "secret-target",
        InvalidArgument,
        "{0} references '{1}' and '{2}' have a conflicting target: '{3}'"
    );

    /// <summary>The kind of a generic runtime has at least 3 characters. Arguments: the kind.</summary>
    public static readonly SpecRule GenericKind = new(
        "generic-kind",
        InvalidArgument,
        "Generic runtime: kind \"{0}\" must have at least 3 characters, and must not be container or attachment"
    );

    /// <summary>A generic runtime needs a payload.</summary>
    public static readonly SpecRule GenericPayload = new("generic-payload", InvalidArgument, "Generic runtime: payload must be provided");

    /// <summary>A reference of a generic task needs an id. It refers to a secret, a config or a cluster volume.</summary>
    public static readonly SpecRule ResourceReference = new(
        "resource-reference",
        InvalidArgument,
        "TaskSpec: a resource reference must have an ID, and the type secret, config or volume"
    );

    /// <summary>The payload of a process is a <c>swarm.ext.v1.ProcessSpec</c>.</summary>
    public static readonly SpecRule ProcessPayload = new(
        "process-payload",
        InvalidArgument,
        "Process: the payload is not a swarm.ext.v1.ProcessSpec"
    );

    /// <summary>A process needs a command.</summary>
    public static readonly SpecRule ProcessCommand = new("process-command", InvalidArgument, "Process: command must be provided");

    /// <summary>The texts of a process contain no null characters. Arguments: the name of the text.</summary>
    public static readonly SpecRule ProcessText = new("process-text", InvalidArgument, "Process: {0} must not contain a null character");

    /// <summary>An environment variable has the form NAME=VALUE. Arguments: the variable.</summary>
    public static readonly SpecRule ProcessEnvironment = new(
        "process-env",
        InvalidArgument,
        "Process: environment variable \"{0}\" must have the form NAME=VALUE"
    );

    /// <summary>The working directory of a process is an absolute path. Arguments: the directory.</summary>
    public static readonly SpecRule ProcessDirectory = new(
        "process-dir",
        InvalidArgument,
        "Process: working directory {0} must be an absolute path"
    );

    /// <summary>The user of a process has the form USER or USER:GROUP. Arguments: the user.</summary>
    public static readonly SpecRule ProcessUser = new(
        "process-user",
        InvalidArgument,
        "Process: user \"{0}\" must have the form USER or USER:GROUP"
    );
}
