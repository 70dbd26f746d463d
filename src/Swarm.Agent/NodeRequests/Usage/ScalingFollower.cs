// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Internal;
using Swarm.Agent.Sessions;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Agent.Requests;

/// <summary>Receives the list of autoscaled services, reopening the stream after errors. Runs only in the agent's mailbox.</summary>
internal sealed partial class ScalingFollower(SwarmAgentOptions options, LoadReporter load, Mailbox mailbox, ILogger logger)
{
    /// <summary>Reads the list for the lifetime of the session. Errors do not close the session.</summary>
    internal void Follow(SessionConnection connection) => mailbox.Post(() => FollowUntilClosedAsync(connection));

    private async Task FollowUntilClosedAsync(SessionConnection connection)
    {
        load.Connect(connection);
        var delay = new StreamRetry(mailbox.Time, options.RetryDelay);
        while (!connection.Closed.IsCancellationRequested)
        {
            Exception? error = null;
            try
            {
                await ReadAsync(connection);
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented)
            {
                // SwarmKit managers and older managers do not support this call.
                return;
            }
            catch (Exception e) when (e is RpcException or OperationCanceledException or ObjectDisposedException)
            {
                error = e;
                if (!connection.Closed.IsCancellationRequested)
                {
                    LogInterrupted(logger, ErrorText.Of(e));
                }
            }

            await BoundedWait.DelayAsync(delay.Next(error), mailbox.Time, connection.Closed);
        }
    }

    private async Task ReadAsync(SessionConnection connection)
    {
        using AsyncServerStreamingCall<ScaledServices> call = new Scaling.ScalingClient(connection.Invoker).Follow(
            new FollowScaledServicesRequest { HasScaledServices = load.HasServices },
            cancellationToken: connection.Closed
        );
        while (await call.ResponseStream.MoveNext(connection.Closed))
        {
            load.SetServices(call.ResponseStream.Current.Services);
        }
    }

    [LoggerMessage(
        EventId = 140,
        EventName = "ScalingInterrupted",
        Level = LogLevel.Information,
        Message = "The stream of autoscaled services was interrupted and will be reopened: {Reason}"
    )]
    private static partial void LogInterrupted(ILogger logger, string reason);
}
