// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.Testing;
using static Swarm.Hosting.Tests.Sandboxes.SandboxWorld;

namespace Swarm.Hosting.Tests.Sandboxes;

/// <summary>
/// Starts runs and commands, retries them from other hosts as a job queue would, and compares each result with what really ran.
/// </summary>
internal sealed partial class SandboxWorkload(SandboxWorld world, SeededRandom random)
{
    public const string Pool = "pool";
    public const int PoolSize = 2;
    public static readonly TimeSpan LostAfter = Seconds(60);
    public static readonly ContainerSandboxBuilder Lab = Anywhere
        .Label("kind", "lab")
        .ReadyOnPort(EchoPort)
        .LostAfter(LostAfter)
        .ExpireAfter(TimeSpan.FromHours(3));

    private const string ClaimLabel = "claim";
    private const string ClaimVariable = "CLAIM";

    private static readonly TimeSpan Timeout = Seconds(8);
    private static readonly TimeSpan StartTimeout = Seconds(60);
    private static readonly TimeSpan KeepResult = Seconds(60);

    private readonly List<Operation> _operations = [];
    private readonly List<Attempt> _attempts = [];
    private readonly List<Session> _sessions = [];
    private readonly HashSet<FakeContainer> _orphans = [];

    private DateTimeOffset Now => world.Loop.Now;

    public void AddOperations()
    {
        _sessions.Add(new Session($"lab-{_sessions.Count}", isPooled: random.Next(3) > 0, Now));
        Add(_sessions[^1]);
        Add(_sessions[random.Next(_sessions.Count)]);
        Add(session: null);
        Add(session: null);
        Add(session: null, hasId: false);
        AddDetached(random.Next(2) == 0 ? CallKind.Wait : CallKind.Stream);
        AddDetached(CallKind.Cancel);
        AddInteractive(random.Next(3) == 0 ? null : _sessions[random.Next(_sessions.Count)]);
    }

    /// <summary>Records that a node has forgotten its containers, and with them their timeouts.</summary>
    public void Orphan(SandboxMachine machine) => _orphans.UnionWith(machine.Engine.Containers);

    /// <summary>
    /// Records the commands whose executor ID had not reached the node yet. It can neither find nor kill them after its restart.
    /// </summary>
    public void OnKilled(SandboxMachine machine)
    {
        foreach (Operation command in _operations.Where(o => o.Session is not null && o.Process?.Container.Engine == machine.Engine))
        {
            command.IsUntracked |= Now - command.StartedAt <= machine.Engine.Latency;
        }
    }

    public void Step()
    {
        foreach (Attempt attempt in _attempts.FindAll(static a => a.Result.IsCompleted || a.Caller.Crashed))
        {
            _attempts.Remove(attempt);
            Judge(attempt);
        }

        SandboxMachine[] callers = [.. world.Machines.Where(static m => m is { Responds: true, Started.IsCompletedSuccessfully: true })];
        foreach (Operation operation in _operations)
        {
            CheckProcess(operation);
            while (callers.Length > 0 && operation.Calls.TryDequeue(out CallKind kind))
            {
                SandboxMachine[] others = callers.Length > 1 ? Array.FindAll(callers, m => m.Host != operation.Starter) : callers;
                SandboxMachine caller = others[random.Next(others.Length)];
                Note(operation, $"{kind} called on {caller.Name}");
                _attempts.Add(new Attempt(operation, kind, caller.Host, world.Begin(client => CallAsync(client, operation, kind), caller)));
            }
        }
    }

    public string? FindPending() =>
        _operations.Find(o => o.Calls.Count > 0 || _attempts.Exists(a => a.Operation == o)) is { } pending
            ? Describe(pending, "has no result")
            : null;

    /// <summary>Checks that enough work succeeded, that each sandbox is still there, and that the healed cluster runs new work.</summary>
    public void Finish()
    {
        int finished = _operations.Count(static o => o.HasResult);
        string summary = $"{finished} of {_operations.Count} operations under faults returned their program's result";
        world.Note(summary);
        if (finished < _operations.Count / 3)
        {
            throw new InvariantViolationException($"only {summary}");
        }

        _sessions.ForEach(session => Add(session));
        var last = new Session("last", isPooled: false, Now);
        Operation[] fresh =
        [
            Add(session: null),
            Add(last),
            AddDetached(CallKind.Stream),
            AddDetached(CallKind.Cancel),
            AddInteractive(session: null),
            AddInteractive(last),
        ];
        world.Settle(FindPending, seconds: 300);
        Array.ForEach(fresh, operation => Require(operation.HasResult, operation, "failed on a healthy cluster"));
    }

    private static void Require(bool holds, Operation operation, string problem)
    {
        if (!holds)
        {
            throw new InvariantViolationException(Describe(operation, problem));
        }
    }

    private static string Describe(Operation operation, string problem) =>
        $"{operation.Name} {problem}. Its process: {operation.Process?.Exit}\n{string.Join('\n', operation.History)}";

    private void Note(Operation operation, string text)
    {
        world.Note($"{operation.Name}: {text}");
        operation.History.Add(world.Log[^1]);
    }

    private Operation Add(Session? session, bool hasId = true, CallKind first = CallKind.Execute)
    {
        string name = session is null ? $"run-{_operations.Count}" : $"{session.Id}/command-{_operations.Count}";
        var operation = new Operation(name, session, Now)
        {
            Id = hasId ? name : null,
            Input = RandomBytes(2 + random.Next(random.Next(3) == 0 ? 100_000 : 100)),
            File = RandomBytes(1 + random.Next(random.Next(3) == 0 ? 100_000 : 100)),
            Duration = random.Next(5) == 0 ? TimeSpan.FromDays(1) : Seconds(random.Next(4)),
            ExitCode = random.Next(3),
            Calls = new(Enumerable.Repeat(first, hasId ? 1 + random.Next(2) : 1)),
        };
        operation.Program = world.Install(process => RunProgramAsync(process, operation));
        _operations.Add(operation);
        return operation;
    }

    private async Task<int> RunProgramAsync(FakeProcess process, Operation operation)
    {
        Note(operation, $"started on {MachineOf(process).Name} in task {process.Container.Definition.Id}");
        operation.Starts++;
        operation.Process = process;
        operation.StartedAt = Now;
        bool hasFile = process.Files.TryGetValue("/in", out byte[]? file) && file.AsSpan().SequenceEqual(operation.File);
        operation.HadPartialInput |= !process.Input.Span.SequenceEqual(operation.InitialInput) || (operation.HasFile && !hasFile);
        operation.ClaimVariable = process.Environment.GetValueOrDefault(ClaimVariable);
        if (operation.ClaimVariable is not null)
        {
            world.CountEffect(SandboxPath.ClaimReachedCommand);
        }

        process.WriteError(operation.File);
        process.Files["/out"] = operation.File;
        if (operation.Dialog is { } dialog)
        {
            await EchoAsync(process, dialog);
            return operation.ExitCode;
        }

        process.Write(operation.Input.AsSpan(0, operation.Input.Length / 2));
        await Task.Delay(operation.Duration, process.Time, process.Stopping);
        process.Write(operation.Input.AsSpan(operation.Input.Length / 2));
        return operation.ExitCode;
    }

    private static ContainerRunBuilder BuildRun(Operation operation)
    {
        ContainerRunBuilder run = AnywhereRun.Command(operation.Program).Collect("/out");
        run = operation.Dialog is null ? run.Input(operation.InitialInput) : run.OpenInput();
        run = operation.HasFile ? run.File("/in", operation.File) : run;
        return run.Timeout(operation.TimeLimit).StartTimeout(StartTimeout).KeepResult(KeepResult).LostAfter(LostAfter);
    }

    private async Task<RunResult> ExecuteAsync(SwarmClient client, Operation operation)
    {
        if (operation.Session is null)
        {
            return await client.RunAsync(BuildRun(operation), new RunOptions { Id = operation.Id });
        }

        Sandbox lab = await OpenAsync(client, operation);
        return await lab.ExecAsync(
            [operation.Program],
            new()
            {
                Id = operation.Id,
                Input = operation.Input,
                Timeout = operation.TimeLimit,
            }
        );
    }

    private async Task<Sandbox> OpenAsync(SwarmClient client, Operation operation)
    {
        // Every claim has its own value, so a mix of two claims is visible.
        Session session = operation.Session!;
        string claim = $"{session.Id}/{session.Claims++}";
        var options = new ClaimOptions { Labels = { [ClaimLabel] = claim }, Environment = { [ClaimVariable] = claim } };
        Sandbox lab = await (
            session.IsPooled ? client.Sandboxes.ClaimAsync(Pool, session.Id, options) : client.Sandboxes.GetOrCreateAsync(session.Id, Lab)
        );
        session.TaskId ??= lab.TaskId;
        Require(lab.TaskId == session.TaskId, operation, $"found task {lab.TaskId} in place of {session.TaskId}");
        Require(
            !_sessions.Exists(other => other != session && other.TaskId == lab.TaskId),
            operation,
            $"shares task {lab.TaskId} with another ID"
        );
        if (session.IsPooled)
        {
            string label = lab.Labels.GetValueOrDefault(ClaimLabel, "");
            session.Claim ??= label;
            bool isOwn = label.StartsWith($"{session.Id}/", StringComparison.Ordinal);
            Require(isOwn && label == session.Claim, operation, $"found the label '{label}' after the claim '{session.Claim}'");
            Require(lab.Labels.ContainsKey("kind"), operation, "lost the pool's label");
            world.CountEffect(label == claim ? SandboxPath.ClaimApplied : SandboxPath.ClaimIgnored);
        }

        return lab;
    }

    private void CheckProcess(Operation operation)
    {
        Require(operation.Starts <= 1, operation, "started twice");
        Require(!operation.HadPartialInput, operation, "started with partial input");
        Require(!operation.HasFailedToStart || operation.Starts == 0, operation, "ran, but was reported as FailedToStart");
        Require(
            operation.Starts == 0 || operation.ClaimVariable == operation.Session?.Claim,
            operation,
            $"got the variable '{operation.ClaimVariable}' after the claim '{operation.Session?.Claim}'"
        );
        CheckInput(operation);
        if (operation.Process is { Exit: null } process && !operation.IsUntracked && !_orphans.Contains(process.Container))
        {
            // Neither a partition nor a missing leader is an excuse.
            DateTimeOffset overdue = Now - operation.TimeLimit - Seconds(5);
            Require(operation.StartedAt > overdue || MachineOf(process).StalledAt > overdue, operation, "is running past its timeout");
            CheckCancellation(operation, MachineOf(process));
        }
    }

    private void Judge(Attempt attempt)
    {
        Operation operation = attempt.Operation;
        if (attempt.Result.IsCompletedSuccessfully)
        {
            Note(operation, $"{attempt.Caller.Name} finished {attempt.Kind}: {attempt.Result.Result}");
            if (attempt.Result.Result is { } result)
            {
                CheckResult(operation, result);
            }

            Continue(attempt);
            return;
        }

        Exception? error = attempt.Result.Exception?.InnerException;
        Note(operation, $"{attempt.Caller.Name} got no result: {error?.Message ?? "the caller stopped"}");
        switch (error)
        {
            case InvariantViolationException:
                throw error;
            case SandboxStoppedException stopped when operation.Session is not null:
                // After a failed start, one caller removes the sandbox, and the others see that.
                bool neverOpened =
                    operation.Session.TaskId is null && (MayBeLost(operation) || Now - operation.Session.CreatedAt >= StartTimeout);
                Require(
                    stopped.Outcome == RunOutcome.NodeLost ? MayBeLost(operation) : neverOpened,
                    operation,
                    "lost its sandbox without a cause"
                );
                break;
            case SandboxStoppedException stopped when attempt.Kind is CallKind.Write or CallKind.Cancel:
                Require(HasCause(operation, stopped.Outcome), operation, $"was reported as {stopped.Outcome} without a cause");
                break;
            case SwarmException { Code: SwarmErrorCode.NotFound }
                when (operation.Starter is not null || operation.Session is null) && MayHaveExpired(operation):
                break;
            case SwarmException { Code: SwarmErrorCode.FailedPrecondition } when MayHaveExpired(operation) && !attempt.Caller.Crashed:
                break;
            default:
                bool isOutage = error is SwarmException e && (CallRetry.IsUnavailable(e) || e.Code == SwarmErrorCode.DeadlineExceeded);
                bool wasEvicted =
                    error is SwarmException && world.Machines.Exists(m => m.Host == attempt.Caller && m.LostAt >= operation.CreatedAt);
                // A caller whose clock is far behind cannot validate the managers' certificates.
                isOutage |=
                    error is SwarmException
                    && error.Message.Contains("certificate", StringComparison.Ordinal)
                    && world.Machines.Exists(m => m.Host == attempt.Caller && m.StalledAt >= operation.CreatedAt);
                if (!isOutage && !wasEvicted && !attempt.Caller.Crashed)
                {
                    throw new InvariantViolationException(Describe(operation, $"is {attempt.Result.Status}: {error}"));
                }

                if (operation.Id is not null)
                {
                    operation.Calls.Enqueue(attempt.Kind);
                }

                break;
        }
    }

    private bool HasCause(Operation operation, RunOutcome outcome) =>
        outcome switch
        {
            RunOutcome.Exited => operation.Process?.Exit?.Code == operation.ExitCode,
            RunOutcome.TimedOut => operation.Process?.Exit?.RunTime >= operation.TimeLimit - Seconds(1),
            RunOutcome.FailedToStart => Now - operation.CreatedAt >= StartTimeout || WasKilled(operation) || MayBeLost(operation),
            RunOutcome.NodeLost => MayBeLost(operation) || WasKilledWhileStarting(operation),
            RunOutcome.Canceled => MayHaveExpired(operation) || (operation.IsCancelRequested && operation.Process is not { Exit: null }),
            _ => false,
        };

    private void CheckResult(Operation operation, RunResult result)
    {
        int? code = operation.Process?.Exit?.Code;
        bool hasCause = HasCause(operation, result.Outcome) && (result.Outcome != RunOutcome.Exited || result.ExitCode == code);
        Require(hasCause, operation, $"returned '{result}' without a cause");
        operation.HasFailedToStart |= result.Outcome == RunOutcome.FailedToStart;

        bool isFinal = result.Outcome is RunOutcome.Exited or RunOutcome.TimedOut;
        bool mayTruncate = !isFinal || MayBeLost(operation) || (operation.Session is not null && WasKilled(operation));
        byte[] output = code == operation.ExitCode ? operation.Input : operation.Input[..(operation.Input.Length / 2)];
        CheckOutput("output", result.StandardOutput, operation.Dialog?.Received.ToArray() ?? output);
        CheckOutput("error output", result.StandardError, operation.File);
        if (isFinal && operation.Session is null)
        {
            bool isExact = result.Files.TryGetValue("/out", out byte[]? file) && file.AsSpan().SequenceEqual(operation.File);

            // Only the node has a finished run's files, so they are gone once it has lost its state.
            bool mayBeGone = MayHaveExpired(operation) || _orphans.Contains(operation.Process!.Container);
            Require(
                isExact || (file is null && result.SkippedFiles.ContainsKey("/out") && mayBeGone),
                operation,
                $"returned the wrong files. Skipped: {string.Join(", ", result.SkippedFiles)}"
            );
        }

        operation.HasResult |= isFinal || (operation.IsCancelRequested && result.Outcome == RunOutcome.Canceled);

        void CheckOutput(string name, RunOutput actual, byte[] written)
        {
            ReadOnlySpan<byte> expected = written.AsSpan(0, operation.Starts == 0 ? 0 : written.Length);
            Require(
                actual.IsTruncated ? mayTruncate && expected.StartsWith(actual.Bytes.Span) : expected.SequenceEqual(actual.Bytes.Span),
                operation,
                $"returned the wrong {name}: {actual.Bytes.Length} of {expected.Length} bytes, IsTruncated = {actual.IsTruncated}"
            );
        }
    }

    private bool MayHaveExpired(Operation operation) =>
        operation.Session is null
        && Now - operation.CreatedAt >= KeepResult
        && (operation.Process is not { Exit: null } || MayBeLost(operation));

    // A task can be placed on a node, or claimed from it, before the leader knows that the node is gone.
    private bool MayBeLost(Operation operation) =>
        FindMachines(operation).Any(m => m.LostAt >= (operation.Session?.CreatedAt ?? operation.CreatedAt) - LostAfter);

    private bool WasKilled(Operation operation) => FindMachines(operation).Any(m => m.KilledAt >= operation.CreatedAt);

    // The node cannot always tell afterward whether a command started, and must not try again.
    private bool WasKilledWhileStarting(Operation operation) =>
        operation.IsUntracked || (operation is { Session: not null, Starts: 0 } && WasKilled(operation));

    /// <summary>Gets the operation's machine, or all of them if nothing has run yet.</summary>
    private List<SandboxMachine> FindMachines(Operation operation) =>
        (operation.Process ?? world.Started.Find(p => p.Container.Definition.Id == operation.Session?.TaskId)) is { } process
            ? [MachineOf(process)]
            : world.Machines;

    private SandboxMachine MachineOf(FakeProcess process) => world.Machines.First(m => m.Engine == process.Container.Engine);

    private sealed record Attempt(Operation Operation, CallKind Kind, SimulatedHost Caller, Task<RunResult?> Result);

    private sealed class Session(string id, bool isPooled, DateTimeOffset createdAt)
    {
        public string Id => id;
        public bool IsPooled => isPooled;
        public DateTimeOffset CreatedAt => createdAt;
        public string? TaskId { get; set; }
        public int Claims { get; set; }
        public string? Claim { get; set; }
    }

    /// <summary>A command in a session's sandbox, or a run if there is no session.</summary>
    private sealed class Operation(string name, Session? session, DateTimeOffset createdAt)
    {
        public string Name => name;
        public Session? Session => session;
        public DateTimeOffset CreatedAt => createdAt;
        public required string? Id { get; init; }
        public required byte[] Input { get; set; }
        public required byte[] File { get; init; }
        public required TimeSpan Duration { get; set; }
        public required int ExitCode { get; init; }
        public string Program { get; set; } = "";
        public TimeSpan TimeLimit { get; set; } = Timeout;
        public Dialog? Dialog { get; set; }

        /// <summary>Gets or sets whether a run needs nothing from its caller, so that it can start after the caller has left.</summary>
        public bool IsSelfContained { get; set; }
        public bool HasFile => session is null && !IsSelfContained;
        public byte[] InitialInput => IsSelfContained || Dialog is not null ? [] : Input;

        public FakeProcess? Process { get; set; }
        public DateTimeOffset StartedAt { get; set; }
        public int Starts { get; set; }
        public bool HadPartialInput { get; set; }
        public bool IsUntracked { get; set; }
        public string? ClaimVariable { get; set; }

        public required Queue<CallKind> Calls { get; init; }

        /// <summary>Gets or sets what other hosts do with the ID once <see cref="Starter"/> has started the program and left.</summary>
        public CallKind[] LaterCalls { get; set; } = [];
        public SimulatedHost? Starter { get; set; }
        public bool IsCancelRequested { get; set; }
        public DateTimeOffset? CanceledAt { get; set; }
        public bool HasResult { get; set; }
        public bool HasFailedToStart { get; set; }
        public List<string> History { get; } = [];
    }
}
