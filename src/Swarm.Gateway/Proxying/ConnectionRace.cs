// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Gateway.Proxying;

/// <summary>Picks one of several attempts to connect.</summary>
internal static class ConnectionRace
{
    /// <summary>Returns the first connection, or null if all attempts fail. It waits for the others to end, and closes their connections.</summary>
    /// <param name="losers">Cancels the attempts.</param>
    public static async Task<Stream?> FindWinnerAsync(Task<Stream>[] attempts, CancellationTokenSource losers)
    {
        Stream? winner = null;
        await foreach (Task<Stream> attempt in Task.WhenEach(attempts))
        {
            if (attempt.IsCompletedSuccessfully && winner is null)
            {
                winner = await attempt;
                await losers.CancelAsync();
            }
            else if (attempt.IsCompletedSuccessfully)
            {
                await (await attempt).DisposeAsync();
            }
            else
            {
                await ((Task)attempt).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        return winner;
    }
}
