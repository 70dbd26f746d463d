// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Tests.Standalone;

public sealed class EngineStateMachineTests
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(2);

    private readonly EngineStateMachine _machine = new(CheckInterval, RetryDelay);
    private DateTimeOffset _now = DateTimeOffset.UnixEpoch;

    [Fact]
    public void NewEngine_IsPending_AndConnectedAtOnce()
    {
        Assert.Equal(EngineState.Pending, _machine.State);
        Assert.Equal(EngineAction.Connect, _machine.GetNext(_now, out TimeSpan delay));
        Assert.Equal(TimeSpan.Zero, delay);
    }

    [Fact]
    public void ConnectedEngine_IsCheckedAfterTheInterval()
    {
        _machine.Connected(_now);

        Assert.Equal(EngineAction.Wait, _machine.GetNext(_now, out TimeSpan delay));
        Assert.Equal(CheckInterval, delay);
        Assert.Equal(EngineAction.Check, _machine.GetNext(_now + CheckInterval, out _));
    }

    [Fact]
    public void ConnectedEngine_WithAFailedRequest_IsCheckedNow()
    {
        _machine.Connected(_now);

        _machine.Suspect(_now);

        Assert.Equal(EngineAction.Check, _machine.GetNext(_now, out _));
        Assert.Equal(EngineState.Ready, _machine.State);
    }

    [Fact]
    public void LostConnection_IsOpenedAgain_BeforeTheEngineIsGone()
    {
        _machine.Connected(_now);

        _machine.Failed(_now, "reset");

        Assert.Equal(EngineState.Ready, _machine.State);
        Assert.Equal(EngineAction.Connect, _machine.GetNext(_now, out _));

        _machine.Failed(_now, "refused");

        Assert.Equal((EngineState.Gone, "refused"), (_machine.State, _machine.Problem));
        Assert.Equal(EngineAction.Wait, _machine.GetNext(_now, out TimeSpan delay));
        Assert.Equal(RetryDelay, delay);
    }

    [Fact]
    public void ConnectionsThatEndAtOnce_AreOpenedAgain_WithBackoffs()
    {
        double[] expected = [0, 2, 4, 8, 10, 10];
        double[] delays = new double[expected.Length];
        for (int i = 0; i < delays.Length; i++)
        {
            _machine.Connected(_now);
            _machine.Failed(_now, "the engine stopped");
            _machine.GetNext(_now, out TimeSpan delay);
            delays[i] = delay.TotalSeconds;
            _now += delay;
        }

        Assert.Equal(expected, delays);
        Assert.Equal(EngineState.Gone, _machine.State);

        // This connection stays up.
        _machine.Connected(_now);
        _machine.Responded(_now);
        _machine.Failed(_now, "reset");

        Assert.Equal(EngineAction.Connect, _machine.GetNext(_now, out _));
        Assert.Equal(EngineState.Ready, _machine.State);
    }

    [Fact]
    public void EngineThatReturns_IsReadyWithoutProblem()
    {
        _machine.Failed(_now, "refused");
        _now += RetryDelay;
        Assert.Equal(EngineAction.Connect, _machine.GetNext(_now, out _));

        _machine.Connected(_now);

        Assert.Equal((EngineState.Ready, ""), (_machine.State, _machine.Problem));
    }

    [Fact]
    public void RejectedEngine_IsGoneAtOnce_AndTriedAgain()
    {
        _machine.Connected(_now);

        _machine.Rejected(_now, "it has the same name");

        Assert.Equal((EngineState.Gone, "it has the same name"), (_machine.State, _machine.Problem));
        Assert.Equal(EngineAction.Connect, _machine.GetNext(_now + RetryDelay, out _));
    }

    [Fact]
    public void AnyHistory_AlwaysLeadsToAnAttempt_WithinTheLongestDelay() =>
        Gen.Int[0, 5]
            .Array[0, 40]
            .Seeded()
            .Sample(inputs =>
            {
                var machine = new EngineStateMachine(CheckInterval, RetryDelay);
                DateTimeOffset now = DateTimeOffset.UnixEpoch;
                foreach (int input in inputs)
                {
                    switch (input)
                    {
                        case 0:
                            machine.Connected(now);
                            break;
                        case 1:
                            machine.Responded(now);
                            break;
                        case 2:
                            machine.Failed(now, "lost");
                            break;
                        case 3:
                            machine.Rejected(now, "rejected");
                            break;
                        case 4:
                            machine.Suspect(now);
                            break;
                        default:
                            now += TimeSpan.FromSeconds(1);
                            break;
                    }
                }

                EngineAction next = machine.GetNext(now, out TimeSpan delay);

                Assert.Equal(next == EngineAction.Wait, delay > TimeSpan.Zero);
                Assert.True(delay <= CheckInterval);
                Assert.NotEqual(EngineAction.Wait, machine.GetNext(now + delay, out _));
            });
}
