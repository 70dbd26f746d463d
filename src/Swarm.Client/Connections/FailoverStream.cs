// SPDX-License-Identifier: Apache-2.0
using System.Runtime.ExceptionServices;
using Grpc.Core;
using Swarm.Client.Internal;

namespace Swarm.Client;

/// <summary>
/// A response stream that fails over between managers until the first message arrives. Later errors go to the caller, because failing over
/// could lose or duplicate messages. Supports one reader at a time.
/// </summary>
internal sealed class FailoverStream<TResponse> : IAsyncStreamReader<TResponse>, IDisposable
{
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource<Metadata> _headers = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ClusterConnection _cluster;
    private readonly bool _isRead;
    private readonly Func<CallInvoker, AsyncServerStreamingCall<TResponse>> _start;
    private Task<(bool HasMessage, ExceptionDispatchInfo? Error)>? _first;
    private AsyncServerStreamingCall<TResponse>? _call;
    private bool _disposed;

    /// <summary>Opens the stream.</summary>
    /// <param name="cluster">The connections to the managers.</param>
    /// <param name="isRead">True if the call changes nothing before its first message. Others fail over only if they had no effect.</param>
    /// <param name="start">Starts the call on one manager.</param>
    public FailoverStream(ClusterConnection cluster, bool isRead, Func<CallInvoker, AsyncServerStreamingCall<TResponse>> start)
    {
        _cluster = cluster;
        _isRead = isRead;
        _start = start;
        _first = OpenAsync();
    }

    /// <summary>Gets the headers of the manager that responded.</summary>
    public Task<Metadata> Headers => _headers.Task;

    public TResponse Current => GetOpenCall().ResponseStream.Current;

    public Status GetStatus() => GetOpenCall().GetStatus();

    public Metadata GetTrailers() => GetOpenCall().GetTrailers();

    public async Task<bool> MoveNext(CancellationToken cancellationToken)
    {
        if (_first is not { } first)
        {
            return await GetOpenCall().ResponseStream.MoveNext(cancellationToken);
        }

        _first = null;
        using CancellationTokenRegistration cancellation = cancellationToken.Register(Dispose);
        (bool hasMessage, ExceptionDispatchInfo? error) = await first;
        error?.Throw();
        return hasMessage;
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _disposed = true;
            _call?.Dispose();
        }
    }

    // Returns the error instead of throwing it, because the caller may never read the stream.
    private async Task<(bool HasMessage, ExceptionDispatchInfo? Error)> OpenAsync()
    {
        try
        {
            bool hasMessage = await ReadFirstAsync();
            _headers.TrySetResult(await GetOpenCall().ResponseHeadersAsync);
            return (hasMessage, null);
        }
        catch (Exception e)
        {
            _headers.TrySetException(e);
            _ = _headers.Task.Exception;
            return (false, ExceptionDispatchInfo.Capture(e));
        }
    }

    private async Task<bool> ReadFirstAsync()
    {
        IReadOnlyList<string> managers = _cluster.GetOrder();
        var errors = new List<RpcException>();
        foreach (string manager in managers)
        {
            AsyncServerStreamingCall<TResponse> call = Start(manager);
            try
            {
                return await call.ResponseStream.MoveNext(CancellationToken.None);
            }
            catch (RpcException e) when (Failover.CanRetry(e, isRead: true))
            {
                _cluster.FailOver(managers, manager);
                errors.Add(e);
                if (!Failover.CanRetry(e, _isRead))
                {
                    throw;
                }
            }
        }

        throw Failover.Aggregate(errors);
    }

    private AsyncServerStreamingCall<TResponse> Start(string manager)
    {
        lock (_gate)
        {
            return _disposed
                ? throw new RpcException(new Status(StatusCode.Cancelled, "the caller disposed the call"))
                : _call = _start(_cluster.Connect(manager));
        }
    }

    private AsyncServerStreamingCall<TResponse> GetOpenCall() => _call ?? throw new InvalidOperationException("the stream is not open yet");
}
