// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Swarm.Client;
using Swarm.Core;
using Swarm.Testing;
using static Swarm.Hosting.Tests.Sandboxes.SandboxWorld;

namespace Swarm.Hosting.Tests.Sandboxes;

/// <summary>What a full simulation must exercise at least once.</summary>
internal enum SandboxPath
{
    ClaimApplied,
    ClaimIgnored,
    ClaimReachedCommand,
    RunAwaitedById,
    RunStreamedById,
    RunCanceledById,
    RunCanceledBeforeStart,
    CommandReattached,
    InputCompleted,
    WriteSurvivedFault,
    WriteAbandoned,
    StreamSurvivedFault,
}

// Programs that one host starts and leaves, and that other hosts then use by ID.
internal sealed partial class SandboxWorkload
{
    private const int WritesPerTurn = 8;
    private const int Turns = 3;

    // Longer than any simulation, so a timeout cannot hide a cancellation or an end of input that was lost.
    private static readonly TimeSpan LongTimeout = TimeSpan.FromHours(2);
    private static readonly TimeSpan CancelTime = Seconds(30);

    private readonly List<Operation> _pausedWriters = [];
    private readonly Dictionary<SandboxMachine, DateTimeOffset> _faults = [];
    private bool _writersPause = true;

    private enum CallKind
    {
        Execute,
        Start,
        Wait,
        Stream,
        Cancel,
        Write,
    }

    public void OnFault(SandboxMachine machine) => _faults[machine] = Now;

    /// <summary>Gives each interactive program its next few writes.</summary>
    public void ResumeWriting()
    {
        _pausedWriters.ForEach(static operation => operation.Calls.Enqueue(CallKind.Write));
        _pausedWriters.Clear();
    }

    public void WriteWithoutPauses()
    {
        _writersPause = false;
        ResumeWriting();
    }

    private static async Task EchoAsync(FakeProcess process, Dialog dialog)
    {
        while (await process.ReadInputAsync() is { IsEmpty: false } data && process.Exit is null)
        {
            dialog.Received.AddRange(data.Span);
            process.Write(data.Span);
        }

        dialog.HasSeenEnd = process.Exit is null;
    }

    private static void CheckInput(Operation operation)
    {
        if (operation.Dialog is not { } dialog || (dialog.Checked == dialog.Received.Count && !dialog.HasSeenEnd))
        {
            return;
        }

        ReadOnlySpan<byte> received = CollectionsMarshal.AsSpan(dialog.Received);
        bool isInOrder = operation.Input.AsSpan(dialog.Checked..dialog.Offered).StartsWith(received[dialog.Checked..]);
        Require(isInOrder, operation, $"received repeated, missing or reordered input after byte {dialog.Checked}");
        Require(
            !dialog.HasSeenEnd || received.Length >= dialog.Confirmed,
            operation,
            $"received {received.Length} of {dialog.Confirmed} confirmed bytes"
        );
        dialog.Checked = received.Length;
    }

    private Operation AddDetached(CallKind use)
    {
        Operation operation = Add(session: null, first: CallKind.Start);
        operation.IsSelfContained = random.Next(2) == 0;
        operation.LaterCalls = [use];
        if (use == CallKind.Cancel)
        {
            operation.Duration = random.Next(4) == 0 ? Seconds(random.Next(3)) : TimeSpan.FromDays(1);
            operation.TimeLimit = LongTimeout;
            operation.LaterCalls = [CallKind.Cancel, CallKind.Stream];
        }

        return operation;
    }

    private Operation AddInteractive(Session? session)
    {
        Operation operation = Add(session, first: CallKind.Start);
        int[] writes = [.. Enumerable.Range(0, Turns * WritesPerTurn).Select(_ => 1 + random.Next(random.Next(12) == 0 ? 100_000 : 100))];
        operation.Input = RandomBytes(writes.Sum());
        operation.Dialog = new Dialog(writes);
        operation.IsSelfContained = true;
        operation.TimeLimit = LongTimeout;
        operation.LaterCalls = [CallKind.Stream, CallKind.Write];
        return operation;
    }

    // Returns null if the call does not wait for the result.
    private async Task<RunResult?> CallAsync(SwarmClient client, Operation operation, CallKind kind)
    {
        if (kind == CallKind.Execute)
        {
            return await ExecuteAsync(client, operation);
        }

        if (kind == CallKind.Start)
        {
            await StartAsync(client, operation);
            return null;
        }

        if (await FindAsync(client, operation) is not { } handle)
        {
            // Only a power loss can erase a command's record.
            Require(MayBeLost(operation), operation, "was started, but cannot be found");
            operation.Dialog!.IsFinished = true;
            return null;
        }

        switch (kind)
        {
            case CallKind.Write:
                await WriteAsync(handle, operation);
                return null;
            case CallKind.Stream:
                return await StreamAsync(handle, operation);
            case CallKind.Cancel:
                return await CancelAsync((RunHandle)handle, operation);
            default:
                RunResult result = await ((RunHandle)handle).WaitAsync();
                Count(SandboxPath.RunAwaitedById, result.Outcome == RunOutcome.Exited);
                return result;
        }
    }

    private void Continue(Attempt attempt)
    {
        Operation operation = attempt.Operation;
        if (attempt.Kind == CallKind.Start && operation.Starter is null)
        {
            operation.Starter = attempt.Caller;
            Array.ForEach(operation.LaterCalls, operation.Calls.Enqueue);
        }
        else if (attempt.Kind == CallKind.Write && !operation.Dialog!.IsFinished)
        {
            _pausedWriters.Add(operation);
            if (!_writersPause)
            {
                ResumeWriting();
            }
        }
    }

    private async Task StartAsync(SwarmClient client, Operation operation)
    {
        if (operation.Session is null)
        {
            await client.Runs.StartAsync(BuildRun(operation), operation.Id);
            return;
        }

        Sandbox lab = await OpenAsync(client, operation);
        await lab.StartAsync([operation.Program], new() { Id = operation.Id, Timeout = operation.TimeLimit });
    }

    private async Task<ProgramHandle?> FindAsync(SwarmClient client, Operation operation)
    {
        if (operation.Session is null)
        {
            return await client.Runs.GetAsync(operation.Id!);
        }

        Sandbox lab = await OpenAsync(client, operation);
        SandboxCommand? command = await lab.FindCommandAsync(operation.Id!);
        Count(SandboxPath.CommandReattached, command is { WasRunning: true });
        return command;
    }

    private async Task<RunResult> CancelAsync(RunHandle run, Operation operation)
    {
        operation.IsCancelRequested = true;
        await run.CancelAsync();
        operation.CanceledAt ??= Now;
        RunResult result = await run.WaitAsync();
        Count(
            operation.Starts == 0 ? SandboxPath.RunCanceledBeforeStart : SandboxPath.RunCanceledById,
            result.Outcome == RunOutcome.Canceled
        );
        return result;
    }

    private void CheckCancellation(Operation operation, SandboxMachine machine)
    {
        DateTimeOffset overdue = Now - CancelTime;
        bool isOverdue = operation.CanceledAt < overdue && machine.DisconnectedAt < overdue;
        Require(!isOverdue, operation, "is still running after it was canceled");
    }

    private async Task WriteAsync(ProgramHandle handle, Operation operation)
    {
        // A write whose caller gave up may have arrived in part, so nothing can follow it.
        Dialog dialog = operation.Dialog!;
        bool isInDoubt = dialog.Offered > dialog.Confirmed;
        for (int i = 0; i < WritesPerTurn && !isInDoubt && dialog.Writes.TryDequeue(out int length); i++)
        {
            DateTimeOffset began = Now;
            dialog.Offered += length;
            await handle.WriteInputAsync(operation.Input.AsMemory(dialog.Confirmed, length));
            dialog.Confirmed = dialog.Offered;
            Count(SandboxPath.WriteSurvivedFault, operation.Process is { Exit: null } && HadFault(operation, began));
        }

        if (isInDoubt || dialog.Writes.Count == 0)
        {
            await handle.CloseInputAsync();
            dialog.IsFinished = true;
            Count(SandboxPath.WriteAbandoned, isInDoubt);
        }
    }

    private async Task<RunResult?> StreamAsync(ProgramHandle handle, Operation operation)
    {
        DateTimeOffset began = Now;
        byte[][] written = [operation.Input, operation.File];
        int[] offsets = [0, 0];
        bool isInterrupted = false;
        try
        {
            await foreach (OutputChunk chunk in handle.ReadOutputAsync())
            {
                int stream = chunk.IsError ? 1 : 0;
                bool isNext = written[stream].AsSpan(offsets[stream]).StartsWith(chunk.Bytes.Span);
                Require(isNext, operation, $"streamed a gap or a repeat after byte {offsets[stream]} of stream {stream}");
                offsets[stream] += chunk.Bytes.Length;
            }
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.FailedPrecondition)
        {
            isInterrupted = true;
        }

        RunResult result;
        try
        {
            result = await (handle is RunHandle run ? run.WaitAsync() : ((SandboxCommand)handle).WaitAsync());
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound && MayBeLost(operation))
        {
            // The node was lost after the handle had seen the end.
            return null;
        }

        bool hasFinished = result.Outcome is RunOutcome.Exited or RunOutcome.TimedOut;
        bool isTruncated = result.StandardOutput.IsTruncated || result.StandardError.IsTruncated;
        Require(!isInterrupted || !hasFinished || isTruncated, operation, "could not be streamed, but has a complete result");
        RunOutput[] outputs = [result.StandardOutput, result.StandardError];
        for (int stream = 0; stream < outputs.Length; stream++)
        {
            int length = outputs[stream].Bytes.Length;
            bool isComplete = outputs[stream].IsTruncated ? offsets[stream] >= length : offsets[stream] == length;
            Require(isComplete, operation, $"streamed {offsets[stream]} of {length} bytes of stream {stream}");
        }

        bool isExact = result is { Outcome: RunOutcome.Exited, StandardOutput.IsTruncated: false };
        Count(SandboxPath.RunStreamedById, isExact && handle is RunHandle);
        Count(SandboxPath.StreamSurvivedFault, isExact && HadFault(operation, began));
        Count(SandboxPath.InputCompleted, isExact && operation.Dialog?.Received.Count == operation.Input.Length);
        return result;
    }

    private bool HadFault(Operation operation, DateTimeOffset since) => _faults.GetValueOrDefault(MachineOf(operation.Process!)) > since;

    private void Count(SandboxPath path, bool isTaken)
    {
        if (isTaken)
        {
            world.CountEffect(path);
        }
    }

    /// <summary>The open input of a program that echoes it. Positions are offsets into the operation's input.</summary>
    private sealed class Dialog(int[] writes)
    {
        /// <summary>Gets the lengths of the remaining writes.</summary>
        public Queue<int> Writes { get; } = new(writes);
        public int Offered { get; set; }
        public int Confirmed { get; set; }
        public bool IsFinished { get; set; }

        public List<byte> Received { get; } = [];
        public int Checked { get; set; }
        public bool HasSeenEnd { get; set; }
    }
}
