// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Agent.Sessions;

/// <summary>The manager connection for one session attempt. Runs only in the agent's mailbox.</summary>
internal sealed class SessionConnection(int epoch, IRpcConnection connection, Action<SessionInput> onInput) : IAsyncDisposable
{
    private readonly CancellationTokenSource _end = new();
    private IDisposable? _stream;

    internal int Epoch => epoch;

    internal string SessionId { get; set; } = "";

    /// <summary>The request that opened the most recent session stream.</summary>
    internal SessionRequest? LatestRequest { get; set; }

    internal CallInvoker Invoker { get; private set; } = connection.Invoker;

    internal Dispatcher.DispatcherClient Dispatcher { get; } = new(connection.Invoker);

    internal Api.Ext.Peer.PeerClient Peer { get; } = new(connection.Invoker);

    internal Api.Ext.Departure.DepartureClient Shutdown { get; } = new(connection.Invoker);

    internal LogBroker.LogBrokerClient LogBroker { get; } = new(connection.Invoker);

    /// <summary>Gets a token that is canceled when the session closes.</summary>
    internal CancellationToken Closed => _end.Token;

    internal static SessionConnection Open(int epoch, IRpcConnection connection, Action<SessionInput> onInput) =>
        new(epoch, connection, onInput);

    /// <summary>Multiplexes the list of autoscaled services and the network state over one stream.</summary>
    internal void ShareStream(Mailbox mailbox) => Invoker = Invoker.Intercept(new NodeStreamInterceptor(Invoker, mailbox, Closed));

    /// <summary>
    /// Switches to a session stream that the manager has accepted and closes the previous one, which SwarmKit managers leave open.
    /// </summary>
    internal void UseStream(IDisposable stream)
    {
        if (_stream != stream)
        {
            IDisposable? former = _stream;
            _stream = stream;
            former?.Dispose();
        }
    }

    internal void PartEnded(SessionPart part, StatusCode status, string detail, string? errorReason = null) =>
        onInput(new SessionInput.PartEnded(epoch, part, status, detail, errorReason));

    /// <summary>Fails the session because the manager did not accept a task status report.</summary>
    internal void ReportFailed(Status status) => PartEnded(SessionPart.Report, status.StatusCode, status.Detail);

    internal void Report(SessionInput input) => onInput(input);

    /// <summary>Cancels all calls and closes the connection.</summary>
    public async ValueTask DisposeAsync()
    {
        _end.Cancel();
        await connection.DisposeAsync();
    }
}
