// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Agent;
using Swarm.Agent.Sessions;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Links;

namespace Swarm.Manager.Tests.Dispatching;

/// <summary>
/// Stalls a manager that has four times the CPU it needs at rest. The agents' session machines, the handshake queue and the dispatcher are
/// real. The CPU is a model: one FIFO queue, in which a reconnect costs as much as 33 heartbeats, as measured on a real manager.
/// </summary>
public sealed class ReconnectStormTests
{
    private const int Nodes = 200;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan HeartbeatCost = SwarmDefaults.HeartbeatPeriod / Nodes / 4;

    private readonly DispatcherHarness _h = new();
    private readonly Queue<(TimeSpan Cost, Action Work)> _cpu = new();
    private readonly List<Agent> _agents = [];
    private HandshakeQueue<Attempt>? _handshakes = new(slots: 4, HandshakeGate.MaxWorkerWait);
    private TimeSpan _budget;
    private bool _isImpatient;
    private int _completedHandshakes;
    private int _wastedHandshakes;

    private int Sessions => _agents.Count(static agent => agent.Machine.IsOpen);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Stall_NodesReconnect_AllReturnSteadily_AndNoneIsLost(ulong seed)
    {
        Start(seed);
        _isImpatient = true;
        Run(20, isStalled: true);
        Assert.Equal(0, Sessions);

        for (int i = 1; i <= 5; i++)
        {
            Run(15);
            Assert.InRange(Sessions, Nodes * i / 5, Nodes);
        }

        Run(60);
        Assert.Equal((Nodes, 0L, 0), (Sessions, _h.Machine.LostNodes, _h.Machine.HeldNodes));
        Assert.InRange(_wastedHandshakes, 0, Nodes / 20);
    }

    [Fact]
    public void Stall_WithoutTheHandshakeQueue_NeverEnds()
    {
        Start(seed: 1);
        _isImpatient = true;
        _handshakes = null;
        Run(20, isStalled: true);

        Run(180);

        Assert.InRange(Sessions, 0, Nodes / 10);
        Assert.InRange(_wastedHandshakes, _completedHandshakes * 9 / 10, _completedHandshakes);
    }

    [Fact]
    public void Stall_NodesWaitForTheirOnlyManager_NeedsNoHandshake()
    {
        Start(seed: 1);
        Run(20, isStalled: true);

        Run(3);

        Assert.Equal((Nodes, 0L, 0), (Sessions, _h.Machine.LostNodes, _completedHandshakes));
    }

    private void Start(ulong seed)
    {
        for (int i = 0; i < Nodes; i++)
        {
            _h.State.Put(TestObjects.Node($"n{i}", NodeStatus.Types.State.Ready));
            var random = new SeededRandom((seed * Nodes) + (ulong)i);
            var managers = new ManagerPicker(random);
            managers.Observe(new ManagerPeer("manager", "manager:1"), ManagerPicker.ObservationWeight);
            _agents.Add(new Agent($"n{i}", new SessionMachine(new SwarmAgentOptions(), managers, random)));
        }

        _h.Lead();
        _agents.ForEach(agent => Step(agent, new SessionInput.Started()));
        Run(70);
        Assert.Equal((Nodes, 0L), (Sessions, _h.Machine.LostNodes));
        _completedHandshakes = _wastedHandshakes = 0;
    }

    private void Run(int seconds, bool isStalled = false)
    {
        for (TimeSpan time = TimeSpan.Zero; time.TotalSeconds < seconds; time += Tick)
        {
            _h.State.Now += Tick;
            foreach (Agent agent in _agents.Where(agent => agent.Due <= _h.Now))
            {
                Step(agent, new SessionInput.Ticked());
            }

            if (!isStalled)
            {
                RunManager();
            }
        }
    }

    private void RunManager()
    {
        _h.Advance(TimeSpan.Zero);
        Admit();
        _budget = _cpu.Count == 0 ? TimeSpan.Zero : _budget + Tick;
        while (_cpu.TryPeek(out (TimeSpan Cost, Action Work) next) && next.Cost <= _budget)
        {
            _budget -= _cpu.Dequeue().Cost;
            next.Work();
            Admit();
        }
    }

    private void Admit()
    {
        while (_handshakes is not null && _handshakes.TryReject(_h.Now, out Attempt rejected))
        {
            Fail(rejected, SessionPart.Session, StatusCode.Unavailable, "overloaded");
        }

        while (_handshakes is not null && _handshakes.TryAdmit(_h.Now, out Attempt admitted))
        {
            if (admitted.IsClosed)
            {
                _handshakes.Release();
            }
            else
            {
                Handshake(admitted);
            }
        }
    }

    private void Handshake(Attempt attempt) => Spend(20, () =>
        {
            _handshakes?.Release();
            _completedHandshakes++;
            _wastedHandshakes += attempt.IsClosed ? 1 : 0;
            if (!attempt.IsClosed)
            {
                Spend(10, () => OpenSession(attempt));
            }
        });

    private void OpenSession(Attempt attempt)
    {
        if (attempt.IsClosed)
        {
            _wastedHandshakes++;
            return;
        }

        attempt.Stream = _h.OpenSession(attempt.Agent.Id, attempt.Open.SessionId);
        SessionMessage message = _h.Sessions.Last(sent => sent.Stream == attempt.Stream).Message;
        Step(attempt.Agent, new SessionInput.MessageReceived(attempt.Open.Epoch, message));
    }

    private void Heartbeat(Attempt attempt, string sessionId)
    {
        try
        {
            TimeSpan period = _h.Machine.OnHeartbeat(attempt.Agent.Id, sessionId, _h.Now);
            Step(attempt.Agent, new SessionInput.HeartbeatAcknowledged(attempt.Open.Epoch, period));
        }
        catch (SwarmException e)
        {
            Fail(attempt, SessionPart.Heartbeat, StatusCode.NotFound, e.Message);
        }
    }

    private void Step(Agent agent, SessionInput input)
    {
        foreach (SessionOutput output in agent.Machine.Step(input, _h.Now))
        {
            Attempt? attempt = agent.Attempt;
            switch (output)
            {
                case SessionOutput.ReadDescription:
                    Step(agent, new SessionInput.Described(null));
                    break;
                case SessionOutput.Open open when _handshakes is null:
                    Handshake(agent.Attempt = new Attempt(agent, open));
                    break;
                case SessionOutput.Open open:
                    _handshakes.Add(agent.Attempt = new Attempt(agent, open), _h.Now);
                    break;
                case SessionOutput.SendHeartbeat heartbeat:
                    Spend(1, () => Heartbeat(attempt!, heartbeat.SessionId));
                    break;
                case SessionOutput.Late late when _isImpatient:
                    // As Docker Engines do.
                    Fail(attempt!, SessionPart.Heartbeat, StatusCode.DeadlineExceeded, late.Reason);
                    break;
                case SessionOutput.Close:
                    Close(attempt!);
                    break;
            }
        }

        agent.Due = agent.Machine.NextDue;
    }

    private void Close(Attempt attempt)
    {
        attempt.IsClosed = true;
        if (attempt.Stream != 0)
        {
            Spend(3, () => _h.Machine.OnStreamClosed(attempt.Stream, _h.Now));
        }
    }

    private void Fail(Attempt attempt, SessionPart part, StatusCode status, string detail) =>
        Step(attempt.Agent, new SessionInput.PartEnded(attempt.Open.Epoch, part, status, detail));

    private void Spend(int heartbeats, Action work) => _cpu.Enqueue((HeartbeatCost * heartbeats, work));

    private sealed record Agent(string Id, SessionMachine Machine)
    {
        public Attempt? Attempt { get; set; }

        public DateTimeOffset? Due { get; set; }
    }

    private sealed record Attempt(Agent Agent, SessionOutput.Open Open)
    {
        public bool IsClosed { get; set; }

        public long Stream { get; set; }
    }
}
