// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Testing;

/// <summary>
/// Calls the managers of a simulated cluster. Repeats a call while the cluster has no leader or the outcome of the call is unknown, as a
/// client should do.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="count">Counts what happened. The parameter is its name.</param>
internal sealed class RepeatedCalls(SimulatedCluster cluster, Action<string> count)
{
    private const int MaxAttempts = 30;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    /// <summary>Runs a call, and repeats it if necessary.</summary>
    /// <param name="call">The call.</param>
    /// <param name="findResult">
    /// Finds the result if an earlier attempt with an unknown outcome has succeeded. The parameter is the error of the last attempt, for
    /// example because the name is in use. It returns null if the error has another reason.
    /// </param>
    public T Run<T>(Func<Task<T>> call, Func<SwarmException, T?>? findResult = null)
    {
        bool isOutcomeUnknown = false;
        for (int i = 0; ; i++)
        {
            try
            {
                return cluster.Call(call);
            }
            catch (SwarmException e) when (i < MaxAttempts
                && e.Code is SwarmErrorCode.Unavailable or SwarmErrorCode.NotLeader or SwarmErrorCode.OutcomeUnknown)
            {
                count("calls repeated");
                isOutcomeUnknown = true;
                cluster.Loop.RunFor(Pause);
            }
            catch (SwarmException e) when (isOutcomeUnknown && findResult is not null && findResult(e) is { } result)
            {
                count("unknown outcome, succeeded");
                return result;
            }
        }
    }
}
