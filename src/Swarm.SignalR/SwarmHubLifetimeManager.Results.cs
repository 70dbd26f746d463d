// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace Swarm.SignalR;

// Client results. The host that owns the connection forwards them as raw bytes, because only the caller knows their type. Exception types
// and messages match SignalR's built-in lifetime managers, since applications depend on them.
internal sealed partial class SwarmHubLifetimeManager<THub>
{
    private readonly ConcurrentDictionary<string, Invocation> _invocations = new(StringComparer.Ordinal);

    public override async Task<T> InvokeConnectionAsync<T>(
        string connectionId,
        string methodName,
        object?[] args,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        string id = CreateId();
        var message = new InvocationMessage(id, methodName, args);
        var done = new TaskCompletionSource<CompletionMessage?>(TaskCreationOptions.RunContinuationsAsynchronously);
        HubConnectionContext? local = _clients.Find(connectionId);
        _invocations[id] = new Invocation(connectionId, typeof(T), result => done.TrySetResult(result)) { IsRemote = local is null };
        using CancellationTokenRegistration onAbort = local?.ConnectionAborted.Register(() => done.TrySetResult(null)) ?? default;
        try
        {
            if (local is not null)
            {
                await local.WriteAsync(message, cancellationToken);
            }
            else if (
                !await SendAndWaitForAckAsync(
                    new(EnvelopeKind.Invoke, [connectionId]) { Id = id, Payloads = Serialize(message) },
                    cancellationToken
                )
            )
            {
                throw new IOException($"Connection '{connectionId}' does not exist.");
            }

            CompletionMessage result = await done.Task.WaitAsync(cancellationToken)
                ?? throw new IOException($"Connection '{connectionId}' disconnected.");
            return result.HasResult ? (T)result.Result! : throw new HubException(result.Error);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            throw new HubException("Invocation canceled by the server.");
        }
        finally
        {
            if (_invocations.TryRemove(id, out _) && local is null)
            {
                TryPublish(new Envelope(EnvelopeKind.Forget, []) { Id = id });
            }
        }
    }

    public override Task SetConnectionResultAsync(string connectionId, CompletionMessage result)
    {
        if (_invocations.TryGetValue(result.InvocationId!, out Invocation? invocation))
        {
            if (invocation.ConnectionId != connectionId)
            {
                throw new InvalidOperationException(
                    $"Connection ID '{connectionId}' is not valid for invocation ID '{result.InvocationId}'."
                );
            }

            Complete(result.InvocationId!, result);
        }

        return Task.CompletedTask;
    }

    public override bool TryGetReturnType(string invocationId, [NotNullWhen(true)] out Type? type)
    {
        type = _invocations.GetValueOrDefault(invocationId)?.ResultType;
        return type is not null;
    }

    private void Complete(string id, CompletionMessage? result)
    {
        if (_invocations.TryRemove(id, out Invocation? invocation))
        {
            invocation.Complete(result);
        }
    }

    private void EndInvocations(HubConnectionContext connection)
    {
        foreach ((string id, _) in _invocations.Where(pair => pair.Value.ConnectionId == connection.ConnectionId))
        {
            Complete(id, null);
        }
    }

    private void InvokeForOtherHost(HubConnectionContext connection, Envelope request)
    {
        _invocations[request.Id] = new Invocation(connection.ConnectionId, typeof(RawResult), SendResult);
        Confirm(request);
        _clients.Send(request);
        if (_clients.Find(connection.ConnectionId) is null)
        {
            Complete(request.Id, null);
        }

        void SendResult(CompletionMessage? result)
        {
            try
            {
                TryPublish(Wrap(result ?? CompletionMessage.WithError(request.Id, "Connection disconnected.")));
            }
            catch (ArgumentException tooLarge)
            {
                TryPublish(Wrap(CompletionMessage.WithError(request.Id, tooLarge.Message)));
            }
        }

        Envelope Wrap(CompletionMessage result) =>
            new(EnvelopeKind.Result, [])
            {
                Id = request.Id,
                Payloads = [new(connection.Protocol.Name, connection.Protocol.GetMessageBytes(result))],
            };
    }

    private void TryPublish(Envelope envelope)
    {
        try
        {
            Publish(envelope);
        }
        catch (InvalidOperationException)
        {
            // The host has stopped, and its connections are already closed.
        }
    }

    private CompletionMessage ReadResult(Envelope envelope, Invocation invocation)
    {
        SerializedMessage payload = envelope.Payloads[0];
        var bytes = new ReadOnlySequence<byte>(payload.Serialized);
        try
        {
            HubMessage? message = null;
            Array.Find(_protocols, protocol => protocol.Name == payload.ProtocolName)?.TryParseMessage(ref bytes, invocation, out message);
            return message as CompletionMessage
                ?? throw new InvalidDataException($"This host does not support the '{payload.ProtocolName}' protocol.");
        }
        catch (Exception e)
        {
            return CompletionMessage.WithError(
                envelope.Id,
                $"Error trying to deserialize result to {invocation.ResultType.Name}. {e.Message}"
            );
        }
    }

    // A gap in the broadcast may mean that a result was lost or the connection's host is gone.
    private Task CheckInvocationsAsync()
    {
        foreach ((string id, _) in _invocations.Where(static pair => pair.Value.IsRemote))
        {
            _ = CheckAsync(id);
        }

        return Task.CompletedTask;

        async Task CheckAsync(string id)
        {
            if (!await SendAndWaitForAckAsync(new(EnvelopeKind.Check, [id]) { Id = CreateId() }, CancellationToken.None))
            {
                Complete(id, null);
            }
        }
    }

    /// <param name="ConnectionId">The connection that must respond.</param>
    /// <param name="ResultType">The type of the result.</param>
    /// <param name="Complete">Called with the result, or with null if the connection closed.</param>
    private sealed record Invocation(string ConnectionId, Type ResultType, Action<CompletionMessage?> Complete) : IInvocationBinder
    {
        /// <summary>Gets whether the connection is on another host.</summary>
        public bool IsRemote { get; init; }

        public Type GetReturnType(string invocationId) => ResultType;

        public IReadOnlyList<Type> GetParameterTypes(string methodName) => [];

        public Type GetStreamItemType(string streamId) => ResultType;
    }
}
