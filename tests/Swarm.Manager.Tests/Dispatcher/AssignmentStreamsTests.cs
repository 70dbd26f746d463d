// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using MessageType = Swarm.Api.AssignmentsMessage.Types.Type;

namespace Swarm.Manager.Tests.Dispatching;

public sealed class AssignmentStreamsTests
{
    private readonly TestState _state = new();
    private readonly DispatcherOutputs _outputs = new();
    private readonly AssignmentStreams _streams;

    public AssignmentStreamsTests() => _streams = new AssignmentStreams(new DispatcherOptions(), _outputs);

    [Fact]
    public void Open_AgainForANode_ClosesThePreviousStream()
    {
        _streams.Open(1, "n1", _state.View, _state.Now);
        _outputs.Take();
        _streams.Open(2, "n1", _state.View, _state.Now);

        IReadOnlyList<MachineOutput> outputs = _outputs.Take();
        Assert.Equal(1, Assert.IsType<MachineOutput.CloseStream>(outputs[0]).Stream);
        Assert.Equal((2L, MessageType.Complete), Sent(outputs[1]));
    }

    [Fact]
    public void Change_OfOneNode_IsSentOnlyToThisNode()
    {
        Open(1, "n1");
        Open(2, "n2");

        _streams.OnTaskChanged(null, _state.Put(TestObjects.Task("t1", "n2")));
        Assert.Empty(_outputs.Take());
        _streams.Flush(_state.View, Later(1));

        Assert.Equal((2L, MessageType.Incremental), Sent(Assert.Single(_outputs.Take())));
    }

    [Fact]
    public void StandaloneTask_ShortlyAfterAMessage_IsSentImmediately()
    {
        Open(1, "n1");

        _streams.OnTaskChanged(null, _state.Put(TestObjects.Task("t1", "n1").WithServiceId("")));
        _streams.Flush(_state.View, _state.Now);

        Assert.Equal((1L, MessageType.Incremental), Sent(Assert.Single(_outputs.Take())));
    }

    [Fact]
    public void Change_ShortlyAfterAMessage_WaitsForTheTimer()
    {
        Open(1, "n1");

        _streams.OnTaskChanged(null, _state.Put(TestObjects.Task("t1", "n1")));
        _streams.Flush(_state.View, Later(0.05));
        Assert.Empty(_outputs.Take());
        Assert.Equal(Later(0.1), _streams.NextTimer);
        _streams.OnTimer(_state.View, Later(0.1));

        Assert.Equal((1L, MessageType.Incremental), Sent(Assert.Single(_outputs.Take())));
    }

    [Fact]
    public void Close_WithATimer_CancelsIt()
    {
        Open(1, "n1");
        _streams.OnTaskChanged(null, _state.Put(TestObjects.Task("t1", "n1")));
        _streams.Flush(_state.View, Later(0.05));

        _streams.OnStreamClosed(1);

        Assert.Null(_streams.NextTimer);
        _streams.Close("n1", LeaderErrors.MustDisconnect());
        Assert.Empty(_outputs.Take());
    }

    private static (long Stream, MessageType Type) Sent(MachineOutput output)
    {
        MachineOutput.Send<AssignmentsMessage> sent = Assert.IsType<MachineOutput.Send<AssignmentsMessage>>(output);
        return (sent.Stream, sent.Message.Type);
    }

    private DateTimeOffset Later(double seconds) => _state.Now + TimeSpan.FromSeconds(seconds);

    private void Open(long stream, string nodeId)
    {
        _streams.Open(stream, nodeId, _state.View, _state.Now);
        _streams.OnDrained(stream, _state.View, _state.Now);
        _outputs.Take();
    }
}
