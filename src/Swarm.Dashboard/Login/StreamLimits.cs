// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Core;
using Swarm.Dashboard.Login;

namespace Swarm.Dashboard.Http;

/// <summary>Limits the number and duration of streams. Thread-safe.</summary>
/// <param name="options">The limits.</param>
/// <param name="sessions">Cancels the streams of revoked clients.</param>
internal sealed class StreamLimits(SwarmDashboardOptions options, ClientSessions sessions, TimeProvider time)
{
    private int _open;

    /// <summary>Runs a stream until the client disconnects or signs out, the application stops or the time limit is reached.</summary>
    /// <param name="http">The request.</param>
    /// <param name="run">Writes the stream until its token is canceled.</param>
    /// <exception cref="SwarmException">ResourceExhausted: too many streams are open.</exception>
    public async Task RunAsync(HttpContext http, Func<CancellationToken, Task> run)
    {
        try
        {
            if (Interlocked.Increment(ref _open) > options.MaxStreams)
            {
                throw new SwarmException(
                    SwarmErrorCode.ResourceExhausted,
                    $"too many pages are open (the limit is {options.MaxStreams} streams). Close some and try again"
                );
            }

            // Authorization is checked only when a stream starts, so limit how long a user can stay connected after losing access.
            using var limit = new CancellationTokenSource(options.MaxStreamTime, time);
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(
                http.RequestAborted,
                limit.Token,
                DashboardAccess.IsFromLink(http)
                    ? (DevelopmentLogin.Of(http)?.Sessions ?? http.RequestServices.GetRequiredService<LinkSessions>()).WhenClosed(
                        DashboardLogin.FindSession(http.Request)
                    )
                    : CancellationToken.None,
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
