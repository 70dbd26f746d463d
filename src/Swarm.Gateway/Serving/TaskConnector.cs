// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Gateway.Serving;

/// <summary>
/// Connects to tasks. A load balancer picks a different task for each connection, possibly an unreachable one, so attempts through it are
/// staggered and raced, as in Happy Eyeballs (RFC 8305). This class is thread-safe.
/// </summary>
/// <param name="open">A function that makes a single connection attempt.</param>
internal sealed class TaskConnector(TimeProvider time, Func<DnsEndPoint, CancellationToken, Task<Stream>> open)
{
    /// <summary>The connect timeout, after which an address is considered unreachable.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private const int MaxAttempts = 20;
    private static readonly TimeSpan AttemptDelay = Timeout / MaxAttempts;

    /// <summary>Connects to a task or load balancer. The caller is responsible for enforcing <see cref="Timeout"/>.</summary>
    public async Task<Stream> ConnectAsync(DnsEndPoint address, bool isBalancer, CancellationToken cancellationToken)
    {
        if (!isBalancer)
        {
            return await open(address, cancellationToken);
        }

        using var others = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        List<Task<Stream>> attempts = [];
        do
        {
            attempts.Add(open(address, others.Token));
            await Task.WhenAny([.. attempts, Task.Delay(AttemptDelay, time, others.Token)]);
        } while (attempts.Count < MaxAttempts && !others.IsCancellationRequested && !attempts.Exists(static a => a.IsCompleted));

        Task<Stream> first = await Task.WhenAny(attempts);
        await others.CancelAsync();
        foreach (Task<Stream> other in attempts.Where(a => a != first))
        {
            await ((Task)other).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (other.IsCompletedSuccessfully)
            {
                await (await other).DisposeAsync();
            }
        }

        return await first;
    }
}
