// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>Routes management calls through the application's sink, so that they share its ordering and session. Thread-safe.</summary>
internal sealed class SinkJobConnection(JobSink sink) : JobConnection
{
    private JobConnection? Remote => (sink as RemoteJobSink)?.Connection;

    public override Task<ClaimResult> SendAsync(ClaimCommand command, CancellationToken cancellationToken) =>
        sink.SendAsync(command, cancellationToken);

    public override Task<T> ReadAsync<T>(Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> read, CancellationToken cancellationToken) =>
        Remote?.ReadAsync(read, cancellationToken) ?? sink.Runner.QueryAsync(read, cancellationToken);

    public override async Task<IReadOnlyList<Claim>> ListAsync(ListClaimsRequest request, CancellationToken cancellationToken) =>
        Remote is { } remote ? await remote.ListAsync(request, cancellationToken) : await sink.Runner.ListAsync(request, cancellationToken);

    public override Task<Claim?> WatchAsync(string work, string key, Func<Claim, bool> isEnough, CancellationToken cancellationToken) =>
        Remote?.WatchAsync(work, key, isEnough, cancellationToken) ?? sink.Runner.WaitForEndAsync(work, key, isEnough, cancellationToken);

    public override JobResult CreateResult(string text) => new HostedResult { Text = text };
}
