// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager.Tests.Networking;

/// <summary>Runs a <see cref="NetworksMachine"/> against a <see cref="TestState"/>, with nodes that apply its messages.</summary>
internal sealed class NetworksHarness(NetworkStreamOptions? options = null)
{
    private readonly Dictionary<string, long> _streams = [];
    private readonly Dictionary<string, NetworkChanges> _waiting = [];
    private StoreView _view = StoreView.Empty;
    private long _lastStream;

    public TestState State { get; } = new();

    public NetworksMachine Machine { get; } = new(options ?? new NetworkStreamOptions());

    public DateTimeOffset Now => State.Now;

    /// <summary>Whether nodes apply messages immediately. Set to false to defer them until <see cref="Apply"/>.</summary>
    public bool AutoApply { get; set; } = true;

    /// <summary>The nodes that have connected. They keep their items when they disconnect.</summary>
    public SortedDictionary<string, NetworkReceiver> Nodes { get; } = new(StringComparer.Ordinal);

    /// <summary>All messages, with their nodes.</summary>
    public List<(string NodeId, NetworkChanges Message)> Messages { get; } = [];

    /// <summary>The encoded form of all messages.</summary>
    public List<EncodedNetworkChanges> Encoded { get; } = [];

    public List<(string NodeId, SwarmErrorCode Code)> Closed { get; } = [];

    public void Lead()
    {
        State.TakeChanges();
        _view = State.View;
        Machine.StartLeading(_view, Now);
        ExecuteOutputs();
    }

    public void StopLeading()
    {
        Machine.StopLeading();
        ExecuteOutputs();
    }

    public NetworkReceiver Open(string nodeId)
    {
        if (!Nodes.TryGetValue(nodeId, out NetworkReceiver? node))
        {
            node = new NetworkReceiver();
            Nodes.Add(nodeId, node);
        }

        Machine.Open(++_lastStream, nodeId, Now);
        IReadOnlyList<MachineOutput> outputs = Machine.Outputs.Take();
        foreach (MachineOutput output in outputs.Where(o => o is MachineOutput.CloseStream))
        {
            Execute(output);
        }

        _streams[nodeId] = _lastStream;
        node.StartStream();
        foreach (MachineOutput output in outputs.Where(o => o is MachineOutput.Send<EncodedNetworkChanges>))
        {
            Execute(output);
        }

        ExecuteOutputs();
        return node;
    }

    public bool IsConnected(string nodeId) => _streams.ContainsKey(nodeId);

    public void Disconnect(string nodeId)
    {
        _waiting.Remove(nodeId);
        if (_streams.Remove(nodeId, out long stream))
        {
            Machine.OnStreamClosed(stream, Now);
            ExecuteOutputs();
        }
    }

    /// <summary>Has a node apply the message it has received.</summary>
    /// <returns>False if no message is pending.</returns>
    public bool Apply(string nodeId)
    {
        if (!_waiting.Remove(nodeId, out NetworkChanges? message))
        {
            return false;
        }

        Nodes[nodeId].Apply(message);
        Machine.OnApplied(_streams[nodeId], message.Number, Now);
        ExecuteOutputs();
        return true;
    }

    /// <summary>Reports the full set of tasks that a node is stopping.</summary>
    public void SetStopping(string nodeId, params string[] taskIds)
    {
        Machine.SetStopping(nodeId, taskIds, Now);
        ExecuteOutputs();
    }

    /// <summary>Delivers the pending state changes to the machine.</summary>
    public void Commit()
    {
        _view = State.View;
        Machine.OnChanges(_view, State.TakeChanges(), Now);
        ExecuteOutputs();
    }

    /// <summary>Delivers a diff against the last known state to the machine, as a runner does after missing changes.</summary>
    public void CatchUp()
    {
        StoreView known = _view;
        State.TakeChanges();
        _view = State.View;
        Machine.OnChanges(_view, _view.ChangesSince(known, Machine.Kinds), Now);
        ExecuteOutputs();
    }

    /// <summary>Advances time, firing timers in order.</summary>
    public void Advance(TimeSpan time)
    {
        DateTimeOffset until = Now + time;
        while (Machine.NextTimer is { } next && next <= until)
        {
            State.Now = next > Now ? next : Now;
            Machine.OnTimer(Now);
            ExecuteOutputs();
        }

        State.Now = until;
    }

    private void ExecuteOutputs()
    {
        for (IReadOnlyList<MachineOutput> outputs = Machine.Outputs.Take(); outputs.Count > 0; outputs = Machine.Outputs.Take())
        {
            foreach (MachineOutput output in outputs)
            {
                Execute(output);
            }
        }
    }

    private void Execute(MachineOutput output)
    {
        switch (output)
        {
            case MachineOutput.Send<EncodedNetworkChanges> send:
                string receiver = NodeOf(send.Stream);
                NetworkChanges message = NetworkChanges.Parser.ParseFrom(send.Message.ToByteArray());
                Encoded.Add(send.Message);
                Messages.Add((receiver, message));
                Assert.True(_waiting.TryAdd(receiver, message), "a node must have at most one message in flight");
                if (AutoApply)
                {
                    Apply(receiver);
                }

                break;
            case MachineOutput.CloseStream close:
                string nodeId = NodeOf(close.Stream);
                Closed.Add((nodeId, close.Reason!.Code));
                _streams.Remove(nodeId);
                _waiting.Remove(nodeId);
                Machine.OnStreamClosed(close.Stream, Now);
                break;
        }
    }

    private string NodeOf(long stream) => _streams.Single(pair => pair.Value == stream).Key;
}
