// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>The service labels that tell a node how to start and supervise a task. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TaskSettings
{
    /// <summary>How long the task may run, such as <c>1m30s</c>.</summary>
    public const string TimeoutLabel = "swarm.ext.v1.timeout";

    /// <summary>If present, the node prepares the task and holds it at READY until a client delivers its input.</summary>
    public const string HoldLabel = "swarm.ext.v1.hold";

    /// <summary>How many bytes of each output stream the node captures.</summary>
    public const string MaxOutputLabel = "swarm.ext.v1.max-output";

    /// <summary>A TCP port that must accept a connection before the task is RUNNING.</summary>
    public const string ReadyPortLabel = "swarm.ext.v1.ready-port";

    /// <summary>The highest output limit: 1 GiB.</summary>
    public const long MaxOutputBytes = 1L << 30;

    /// <summary>The largest standard input: 64 MiB.</summary>
    public const int MaxInputBytes = 64 << 20;

    /// <summary>Gets whether a task runs work without a service, so that nothing will replace it.</summary>
    public static bool IsStandalone(ClusterTask task) => task.ServiceId.Length == 0 && task.ServiceAnnotations is not null && task.Spec?.Attachment is null;

    /// <summary>Gets whether a task waits for a client to start it.</summary>
    public static bool IsHeld(ClusterTask task) => Get(task, HoldLabel) is not null;

    /// <summary>Gets a task's output limit, or null if its output is not captured.</summary>
    public static long? GetMaxOutput(ClusterTask task) =>
        long.TryParse(Get(task, MaxOutputLabel), NumberStyles.None, CultureInfo.InvariantCulture, out long bytes) ? bytes : null;

    /// <summary>Gets a task's readiness port, if any.</summary>
    public static int? GetReadyPort(ClusterTask task) =>
        ushort.TryParse(Get(task, ReadyPortLabel), NumberStyles.None, CultureInfo.InvariantCulture, out ushort port) ? port : null;

    private static string? Get(ClusterTask task, string label) =>
        task.ServiceAnnotations is { } annotations && annotations.Labels.TryGetValue(label, out string? value) ? value : null;
}
