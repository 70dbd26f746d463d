// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Snapshots;

/// <summary>Turns the errors of the engine and of tasks into those that snapshot requests report.</summary>
internal static class SnapshotErrors
{
    public static async Task<T> TranslateAsync<T>(Task<T> work)
    {
        try
        {
            return await work;
        }
        catch (DockerApiException e)
        {
            string message = $"the Docker Engine rejected the request: {EngineAccess.GetMessage(e)}";
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, message, e);
        }
        catch (TaskExitException e)
        {
            throw new SwarmException(SwarmErrorCode.Aborted, $"the container stopped: {e.Message}", e);
        }
        catch (TaskControllerException e)
        {
            SwarmErrorCode code = e switch
            {
                { Reason: StatusReason.DataGone } => SwarmErrorCode.NotFound,
                { Kind: TaskControllerErrorKind.Temporary or TaskControllerErrorKind.Closed } => SwarmErrorCode.Unavailable,
                _ => SwarmErrorCode.FailedPrecondition,
            };
            throw new SwarmException(code, e.Message, e);
        }
    }
}
