// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Internal;
using Swarm.Agent.Sessions;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Agent.Requests;

/// <summary>
/// Receives usage and image requests that the manager relays from clients, reopening the stream after errors. Runs only in the agent's
/// mailbox.
/// </summary>
internal sealed partial class RequestFollower(
    SwarmAgentOptions options,
    UsageReporter usage,
    LoadReporter load,
    ImageRunner images,
    Mailbox mailbox,
    ILogger logger
)
{
    /// <summary>Reads requests for the lifetime of the session. Errors do not close the session.</summary>
    internal void Follow(SessionConnection connection, string manager) => mailbox.Post(() => FollowUntilClosedAsync(connection, manager));

    private async Task FollowUntilClosedAsync(SessionConnection connection, string manager)
    {
        load.Connect(connection);
        var delay = new StreamRetry(mailbox.Time, options.RetryDelay);
        while (!connection.Closed.IsCancellationRequested)
        {
            Exception? error = null;
            try
            {
                await ReadAsync(connection, manager);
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

            usage.Stop();
            await BoundedWait.DelayAsync(delay.Next(error), mailbox.Time, connection.Closed);
        }
    }

    private async Task ReadAsync(SessionConnection connection, string manager)
    {
        using AsyncServerStreamingCall<NodeRequest> call = connection.Requests.Follow(
            new FollowNodeRequestsRequest { HasScaledServices = load.HasServices },
            cancellationToken: connection.Closed
        );
        while (await call.ResponseStream.MoveNext(connection.Closed))
        {
            NodeRequest request = call.ResponseStream.Current;
            switch (request.RequestCase)
            {
                case NodeRequest.RequestOneofCase.ImagesId:
                    images.Run(manager, request.ImagesId);
                    break;
                case NodeRequest.RequestOneofCase.MeasureUsage when request.MeasureUsage.Interval is { } interval:
                    usage.Start(connection, interval.OrDefault(TimeSpan.Zero));
                    break;
                case NodeRequest.RequestOneofCase.MeasureUsage:
                    usage.Stop();
                    break;
                case NodeRequest.RequestOneofCase.ScaledServices:
                    load.SetServices(request.ScaledServices.Services);
                    break;
                default:
                    // Ignore unknown request types from newer managers.
                    break;
            }
        }
    }

    [LoggerMessage(
        EventId = 140,
        EventName = "RequestsInterrupted",
        Level = LogLevel.Information,
        Message = "The client request stream was interrupted and will be reopened: {Reason}"
    )]
    private static partial void LogInterrupted(ILogger logger, string reason);
}
