// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The reason a handler's token was canceled. Later versions may add values.</summary>
public enum JobCancellationReason
{
    /// <summary>The token has not been canceled.</summary>
    None,

    /// <summary>The job or its batch was canceled, or its schedule replaced it with a later occurrence. It will not be retried.</summary>
    Canceled,

    /// <summary>The attempt exceeded <c>JobOptions.Timeout</c>. Throwing counts as a failed attempt.</summary>
    Timeout,

    /// <summary>The host is shutting down. If the handler throws, the job runs again without using a retry.</summary>
    Shutdown,

    /// <summary>The host lost its lease, or the job was taken from it. Stop immediately: another host may be about to run it.</summary>
    LeaseLost,

    /// <summary>A <see cref="JobMiddleware"/> canceled the token it passed on, or returned while the handler was running.</summary>
    Middleware,
}
