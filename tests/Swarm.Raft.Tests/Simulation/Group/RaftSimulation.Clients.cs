// SPDX-License-Identifier: Apache-2.0

namespace Swarm.Raft.Tests.Simulation;

/// <summary>The clients, and the history of their operations.</summary>
public sealed partial class RaftSimulation
{
    private const int Clients = 4;

    // How long the group has to recover after the faults stop.
    private const long MaxRecoveryTime = 60 * Second;
    private static readonly string[] Keys =
    [
        .. Enumerable.Range(0, RegisterMachine.Registers).Select(static k => ((char)('a' + k)).ToString()),
    ];
    private readonly HistoryRecorder<RegisterInput, long> _history = new();
    private readonly List<Operation> _pending = [];
    private readonly Dictionary<(int, string), long> _lastSeen = [];
    private readonly List<(Task Check, ulong Term)> _checksOfFormerLeaders = [];
    private long _nextValue;
    private ulong _hint;
    private int _acknowledged;
    private int _unknown;
    private int _clientNumber = 1_000_000;

    private void NextOperation(int client)
    {
        if (_recovering)
        {
            return;
        }

        if (_options.DelayedRequests && Chance(50) && AnyUp() is { Node.LeadingTerm: > 0 } leader)
        {
            RequestWithDelay(leader.Id, leader.Node);
        }

        if (!Begin(client))
        {
            ScheduleOperation(client);
        }
    }

    private void ScheduleOperation(int client) => _loop.After(1 + Below(2 * _options.ThinkTime.Ticks), () => NextOperation(client));

    private bool Begin(int client)
    {
        int kind = _random.Next(10);
        SimulatedMember? member =
            kind < 4 || Chance(15) || !_members.TryGetValue(_hint, out SimulatedMember? hinted) || !hinted.IsUp ? AnyUp() : hinted;
        if (member?.Node is not { } node)
        {
            return false;
        }

        string key = Keys[_random.Next(Chance(50) ? 2 : Keys.Length)];
        RegisterInput input;
        if (kind < 4)
        {
            input = new RegisterInput(key, RegisterAction.Read);
        }
        else if (kind < 8)
        {
            input = new RegisterInput(key, RegisterAction.Write, ++_nextValue);
        }
        else
        {
            input = new RegisterInput(key, RegisterAction.CompareAndSet, ++_nextValue, _lastSeen.GetValueOrDefault((client, key)));
        }

        long call = _history.Call(client, input);
        Task task =
            input.Action == RegisterAction.Read
                ? _options.Wrapper?.ReadBarrierAsync(node) ?? node.ReadBarrierAsync()
                : node.ProposeAsync(RegisterMachine.Encode(call, input));
        var operation = new Operation(client, call, input, task, member, member.Machine!);
        _pending.Add(operation);
        _loop.After((_mixed ? 15 : 3) * Second, () => GiveUp(operation));
        return true;
    }

    private void RequestWithDelay(ulong id, RaftNode leader)
    {
        ulong term = leader.LeadingTerm;
        if (_invariants.LogOf(id) is { } log)
        {
            leader.ProposeAt(term, log.LastIndex + 1, "not urgent"u8.ToArray(), EntryType.Normal, static _ => { }, isUrgent: false);
        }

        Task check = leader.ConfirmLeadershipAsync(term, maxDelay: TimeSpan.MaxValue);
        if (term < _invariants.NewestLedTerm)
        {
            _checksOfFormerLeaders.Add((check, term));
        }
    }

    private void CompleteOperations()
    {
        foreach ((Task check, ulong term) in _checksOfFormerLeaders)
        {
            if (check.IsCompletedSuccessfully)
            {
                throw new RaftSimulationException(
                    "a former leader gets no confirmation",
                    $"term {term} was confirmed after a later election"
                );
            }
        }

        _checksOfFormerLeaders.RemoveAll(static waiting => waiting.Check.IsCompleted);
        for (int i = _pending.Count - 1; i >= 0; i--)
        {
            Operation operation = _pending[i];
            if (operation.Task.IsCompleted)
            {
                _pending.RemoveAt(i);
                Finish(operation);
                ScheduleOperation(operation.Client);
            }
        }
    }

    private void Finish(Operation operation)
    {
        bool isRead = operation.Input.Action == RegisterAction.Read;
        if (operation.Task.IsCompletedSuccessfully && (!isRead || operation.Member.Machine == operation.Machine))
        {
            long output = isRead
                ? operation.Machine.Values[RegisterMachine.Key(operation.Input)]
                : (long)((Task<object?>)operation.Task).Result!;
            _history.Return(operation.Call, output);
            _acknowledged++;
            _lastSeen[(operation.Client, operation.Input.Key)] = isRead ? output : operation.Input.Value;
            _hint = isRead ? _hint : operation.Member.Id;
            if (_options.Trace is not null)
            {
                TraceLine(operation.Member.Id, $"answers client {operation.Client}: {operation.Input} -> {output}");
            }

            return;
        }

        var rejected = operation.Task.Exception?.InnerException as RaftException;
        if (operation.Task.IsFaulted && rejected is null)
        {
            throw new RaftSimulationException("rejections have a reason", operation.Task.Exception!.InnerException!.ToString());
        }

        _hint = rejected?.Leader ?? 0;
        if (isRead || rejected is { Code: RaftErrorCode.NotLeader or RaftErrorCode.Busy or RaftErrorCode.ChangeNotAllowed })
        {
            _history.Rejected(operation.Call);
        }
        else
        {
            _unknown++;
        }
    }

    private void GiveUp(Operation operation)
    {
        if (!_pending.Remove(operation))
        {
            return;
        }

        if (operation.Input.Action == RegisterAction.Read)
        {
            _history.Rejected(operation.Call);
        }
        else
        {
            _unknown++;
        }

        ScheduleOperation(operation.Client);
    }

    private SimulatedMember? AnyUp()
    {
        SimulatedMember[] up = [.. _members.Values.Where(static m => m.IsUp)];
        return up.Length == 0 ? null : up[_random.Next(up.Length)];
    }

    private SimulatedMember? Leader() =>
        _members.Values.Where(static m => m.Node is { LeadingTerm: > 0 }).MaxBy(static m => m.Node!.LeadingTerm);

    private void CheckHistory()
    {
        LinearizabilityResult result = LinearizabilityChecker.Check(
            new RegisterModel(),
            _history.Snapshot(),
            new LinearizabilityOptions { MaxStates = 500_000 }
        );
        if (result.Verdict != LinearizabilityVerdict.Linearizable)
        {
            throw new RaftSimulationException(
                result.Verdict == LinearizabilityVerdict.GaveUp ? "the history can be checked" : "linearizable",
                result.Report
            );
        }
    }

    /// <summary>Stops all faults. The group must then recover, and all members must converge on the same entries.</summary>
    private void Recover()
    {
        StopFaults();
        long until = _loop.Now + (MaxRecoveryTime * (_mixed ? 10 : 1));
        Task<object?>? proof = null;
        RaftNode? asked = null;
        ulong proven = 0;
        while (_loop.Now < until && (proven == 0 || !AllHave(proven) || !AllReplaced()))
        {
            RunUntil(Math.Min(until, _loop.Now + (100 * Millisecond)));
            if (proof is { IsCompleted: true })
            {
                proven = proof.IsCompletedSuccessfully && proven == 0 ? _invariants.LastCommitted : proven;
                proof = null;
            }

            // A pending fault crashed this member after the proposal, so it will never respond.
            proof = _members.Values.Any(m => m.Node == asked) ? proof : null;
            if (proven == 0 && proof is null && Leader()?.Node is { } leader)
            {
                asked = leader;
                var input = new RegisterInput(Keys[0], RegisterAction.Write, ++_nextValue);
                long call = _history.Call(++_clientNumber, input);
                proof = leader.ProposeAsync(RegisterMachine.Encode(call, input));
            }
        }

        if (proven == 0 || !AllHave(proven) || !AllReplaced())
        {
            string states = string.Join("; ", _members.Values.Select(Describe));
            throw new RaftSimulationException(
                "progress after the faults end",
                $"{states}; members {_invariants.Members}; committed after the faults: {proven}"
            );
        }
    }

    private bool AllHave(ulong index) =>
        _invariants
            .Members.AllIds()
            .All(id =>
                !_members.TryGetValue(id, out SimulatedMember? member)
                || member.IsLost
                || (
                    member is { Machine: { } machine, IsDamaged: false }
                    && machine.Applied >= index
                    && machine.Members.Equals(_invariants.Members)
                )
            );

    private static string Describe(SimulatedMember m) =>
        m switch
        {
            { Node: { } node } =>
                $"{m.Id} term {node.Term} leader {node.Leader} applied {node.AppliedIndex}{(m.IsDamaged ? " damaged" : "")}",
            { IsLost: true } => $"{m.Id} lost",
            { IsRetired: true } => $"{m.Id} retired",
            _ => $"{m.Id} down",
        };

    private sealed record Operation(int Client, long Call, RegisterInput Input, Task Task, SimulatedMember Member, RegisterMachine Machine);
}
