// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>The fixed texts that serve as reason codes in the status of a node, a task or an update. Thread-safe.</summary>
/// <remarks>
/// In SwarmKit's API, a status has a state and a text, but no field for a reason code. So these texts are part of the protocol: they are on
/// disks, and nodes of other versions read them. Never change one. The code that writes a status and the code that reads it both use this class.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class StatusMarkers
{
    /// <summary>The message of a completed rollback after a restore. No update has failed in the new cluster.</summary>
    public const string RolledBackBeforeBackup = "rollback completed before the backup";

    /// <summary>The status message of a node whose host is stopping or has stopped.</summary>
    public const string NodeStopping = "the host is stopping";

    /// <summary>The status message of a node that stops and starts again soon. Its tasks continue.</summary>
    public const string NodeRestarting = "the node is restarting";

    /// <summary>The status message of a node whose session has ended without an announcement.</summary>
    public const string NodeReconnecting = "node is currently trying to find new manager";

    /// <summary>The end of the first sentence of the error with which a node rejects a task whose local volume is gone.</summary>
    public const string DataIsGone = "with the data of this task no longer exists";

    /// <summary>The start of the error of a waiting task whose local volume no longer exists.</summary>
    public const string DataWasOn = "its data was on";

    /// <summary>The status message of a node whose connection closed, and that did not connect again at once.</summary>
    public const string NodeEnded = "the program of the node seems to have ended";

    /// <summary>The status message of a task whose node no longer meets its constraints.</summary>
    public const string TaskRejected = "task rejected by constraint enforcer";

    /// <summary>The error of a task that has ended with exit code 0 before the last boot. A shutdown ends most programs in this way.</summary>
    public const string TaskEndedWithMachine = "the task does not run, because its machine has restarted";

    /// <summary>The error of a task that ran inside an earlier process of its node.</summary>
    public const string TaskEndedWithNode = "the work does not run, because the program of its node has restarted";

    /// <summary>A part of the error of a task whose image is missing.</summary>
    public const string ImageMissing = "does not exist on this node and cannot be pulled";

    /// <summary>The start of the error of a task whose container did not start.</summary>
    public const string ContainerNotStarted = "starting container failed";

    /// <summary>The start of the error of a task whose health check failed.</summary>
    public const string ContainerUnhealthy = "unhealthy container";

    /// <summary>The message of an update whose canaries do not all run yet, or are still monitored.</summary>
    public const string CanariesStart = "update in progress: the canaries start";

    /// <summary>The message of an update whose canaries run.</summary>
    public const string CanariesWait = "update in progress: the canaries run, and wait for their promotion";

    /// <summary>The message of an update that continues after its canaries.</summary>
    public const string CanariesPromoted = "update in progress: the canaries were promoted";

    /// <summary>The message of an update of a service that had no replicas. All its tasks count as updated.</summary>
    public const string UpdateFromZero = "update in progress: the first tasks test the new spec";

    /// <summary>Separates the state of a failed update from its cause.</summary>
    public const string UpdateCause = " due to ";

    /// <summary>Creates the reason why a task waits for a network. <see cref="FindNetworkProblem"/> finds it again.</summary>
    /// <param name="network">The name of the network.</param>
    /// <param name="problem">The rest of the sentence, such as "has no free address".</param>
    public static string NetworkProblem(string? network, string problem) => $"network {network} {problem}";

    /// <summary>Finds a <see cref="NetworkProblem"/> in the error of a task.</summary>
    /// <returns>The problem with the name of the network. Null if the error is not about this network.</returns>
    public static string? FindNetworkProblem(string error, string? network)
    {
        int start = error.IndexOf(NetworkProblem(network, ""), StringComparison.Ordinal);
        return start < 0 ? null : error[start..];
    }

    /// <summary>Gets the cause of a failed update. Empty if the status has none.</summary>
    public static string GetCause(UpdateStatus update)
    {
        int start = update.Message.IndexOf(UpdateCause, StringComparison.Ordinal);
        return start < 0 ? "" : update.Message[(start + UpdateCause.Length)..];
    }

    /// <summary>Gets whether the status of an update names a task as the cause of its failure.</summary>
    public static bool NamesTask(UpdateStatus? update, string taskId)
    {
        if (update is null || !update.Message.Contains(taskId, StringComparison.Ordinal))
        {
            return false;
        }

        return update.Message.Split(' ').Any(word => word.TrimEnd(',', '.', ':') == taskId);
    }

    /// <summary>Gets whether the rollback of a service followed a failed update. Only a rollback that a user requests keeps a previous spec.</summary>
    public static bool HasAutomaticRollback(this Api.Objects.Service service) =>
        service.PreviousSpec is null && service.UpdateStatus?.Message != RolledBackBeforeBackup;
}
