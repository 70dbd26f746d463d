// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Core;
using Swarm.Dashboard.Login;

namespace Swarm.Dashboard.Http;

/// <summary>Limits the number and the length of streams. Thread-safe.</summary>
/// <param name="options">The limits.</param>
/// <param name="sessions">Ends the streams of revoked clients.</param>
internal sealed class StreamLimits(SwarmDashboardOptions options, ClientSessions sessions, TimeProvider time)
{
    private int _open;

    /// <summary>Runs a stream. It ends when the user closes the page, when the program stops, or after the maximum time.</summary>
    /// <param name="http">The request.</param>
    /// <param name="run">Sends the stream until its token is cancelled.</param>
    /// <exception cref="SwarmException">ResourceExhausted: too many streams are open.</exception>
    public async Task RunAsync(HttpContext http, Func<CancellationToken, Task> run)
    {
        try
        {
            if (Interlocked.Increment(ref _open) > options.MaxStreams)
            {
                throw new SwarmException(
                    SwarmErrorCode.ResourceExhausted,
                    $"too many pages are open (the limit is {options.MaxStreams} streams). Close some of them, and try again"
                );
            }

            // The policy of the application is checked only at the start of a stream. So a user who loses it can continue for a limited time.
            using var limit = new CancellationTokenSource(options.MaxStreamTime, time);
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(
                http.RequestAborted,
                limit.Token,
                http.RequestServices.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? CancellationToken.None
            );
            Task following = sessions.FollowAsync(http.User, stop);
            try
            {
                await run(stop.Token);
            }
            finally
            {
                await stop.CancelAsync();
                await following;
            }
        }
        finally
        {
            Interlocked.Decrement(ref _open);
        }
    }
}
