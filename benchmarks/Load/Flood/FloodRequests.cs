// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Load.Hosts;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Jobs;

namespace Load.Flood;

/// <summary>The request that each kind of flood repeats.</summary>
internal static class FloodRequests
{
    public const int ListedTasks = 1_000;
    public const int LogLines = 5_000;
    public const string LogService = "printer";

    // With one job per call, ten times the capacity is more HTTP/2 requests than a client can send on the same two cores.
    public const int RawBatchSize = 100;

    public static readonly string[] Kinds = ["runs", "enqueues", "lists", "watches", "logs"];

    /// <summary>Creates a request that goes through our own clients.</summary>
    public static async Task<Func<CancellationToken, Task>> CreateAsync(string kind, SwarmClient swarm, IJobClient jobs)
    {
        LogSelector logs = await SelectLogsAsync(swarm);
        return kind switch
        {
            "runs" => token => RunAsync(swarm, token),
            "enqueues" => token => jobs.EnqueueAsync(new Mail(Sent: 0), cancellationToken: token),
            "lists" => token => swarm.Tasks.ListAsync(cancellationToken: token),
            "watches" => token => swarm.Tasks.WatchAsync(cancellationToken: token).FirstAsync(token).AsTask(),
            _ => async token => Check(await swarm.Logs.ReadAsync(logs, cancellationToken: token).CountAsync(token) == LogLines),
        };
    }

    /// <summary>Creates a request for a plain gRPC client, which neither retries nor slows down.</summary>
    public static async Task<Func<CancellationToken, Task>> CreateRawAsync(string kind, SwarmClient swarm, CallInvoker raw)
    {
        var logs = new SubscribeLogsRequest { Selector = await SelectLogsAsync(swarm), Options = new() };
        var control = new Control.ControlClient(raw);
        var runner = new SwarmClient(raw.Intercept(new NoRetries()));
        return kind switch
        {
            "runs" => token => RunAsync(runner, token),
            "enqueues" => EnqueueAsync,
            "lists" => token => control.ListTasksAsync(new(), cancellationToken: token).ResponseAsync,
            "watches" => WatchAsync,
            _ => ReadLogsAsync,
        };

        async Task EnqueueAsync(CancellationToken token)
        {
            var batch = new ClaimCommands { Commands = { Enumerable.Range(0, RawBatchSize).Select(static _ => CreateEnqueue()) } };
            ClaimResults response = await new Claims.ClaimsClient(raw).WriteAsync(batch, cancellationToken: token);
            Check(response.Results.All(static result => (StatusCode)result.Code is StatusCode.OK or StatusCode.ResourceExhausted));
        }

        async Task WatchAsync(CancellationToken token)
        {
            var request = new WatchRequest
            {
                Entries =
                {
                    new WatchRequest.Types.WatchEntry { Kind = "task", Action = WatchActionKind.WatchActionCreate },
                },
            };
            using AsyncServerStreamingCall<WatchMessage> call = new Watch.WatchClient(raw).Watch(request, cancellationToken: token);
            Check(await call.ResponseStream.MoveNext(token));
            await control.ListTasksAsync(new(), cancellationToken: token);
        }

        async Task ReadLogsAsync(CancellationToken token)
        {
            using AsyncServerStreamingCall<SubscribeLogsMessage> call = new Logs.LogsClient(raw).SubscribeLogs(
                logs,
                cancellationToken: token
            );
            Check(await call.ResponseStream.ReadAllAsync(token).CountAsync(token) > 0);
        }
    }

    private static ClaimCommand CreateEnqueue() =>
        new()
        {
            Work = ClaimIds.OfWork(WorkKind.Job, nameof(Mail)),
            Key = Guid.NewGuid().ToString("N"),
            Enqueue = new()
            {
                Job = new() { Arguments = ByteString.CopyFromUtf8("""{"Sent":0}""") },
                Limit = ClaimLimits.DefaultMaxClaims,
            },
        };

    private static async Task<LogSelector> SelectLogsAsync(SwarmClient swarm) =>
        new() { ServiceIds = { (await swarm.Services.GetHandleAsync(LogService)).Id } };

    private static async Task RunAsync(SwarmClient swarm, CancellationToken token) =>
        Check((await swarm.RunAsync(RunBuilder.Process("/bin/true"), token)).IsSuccess);

    private static void Check(bool isExpected)
    {
        if (!isExpected)
        {
            throw new InvalidDataException("the response is wrong or incomplete");
        }
    }

    // A run takes several calls, so it needs SwarmClient. This hides a rejected creation from that client's backoff.
    private sealed class NoRetries : Interceptor
    {
        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            TRequest request,
            ClientInterceptorContext<TRequest, TResponse> context,
            AsyncUnaryCallContinuation<TRequest, TResponse> continuation
        )
        {
            AsyncUnaryCall<TResponse> call = continuation(request, context);
            return request is CreateSandboxRequest
                ? new(HideAsync(call.ResponseAsync), call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers, call.Dispose)
                : call;
        }

        private static async Task<T> HideAsync<T>(Task<T> response)
        {
            try
            {
                return await response;
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.Unavailable)
            {
                throw Swarm.Rpc.RpcErrors.ToSwarmException(e);
            }
        }
    }
}
