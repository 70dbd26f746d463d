// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>Cases for the interfaces behind runs and sandboxes: standard streams, files, connections and commands.</summary>
internal static class StreamCases
{
    private const ConformanceFeatures Attach = ConformanceFeatures.Attach | ConformanceFeatures.Exits;
    private const ConformanceFeatures Files = ConformanceFeatures.Files;
    private const ConformanceFeatures Connections = ConformanceFeatures.Connections;
    private const ConformanceFeatures Commands = ConformanceFeatures.Commands;
    private const ConformanceFeatures Adoption = ConformanceFeatures.Adoption;
    private const int MaxChunkBytes = 32 << 10;
    private const int MaxOutput = 1 << 20;
    private const int ExitCode = 7;

    // Larger than a pipe's buffer, with invalid UTF-8, a very long line, and no final line break.
    private static readonly byte[] Payload =
    [
        .. Enumerable.Range(0, 300_000).Select(static i => (byte)(i < 100_000 ? i : 128 + (i % 127))),
    ];
    private static readonly ConformanceWork Echo = new()
    {
        EchoesInput = true,
        ErrorLines = ["done"],
        ExitCode = ExitCode,
    };

    public static void AddTo(CaseList cases)
    {
        Add(Attach, "Attach_BinaryInput_IsEchoedExactly", "Input and output are byte-exact, and the streams stay separate.", static b =>
            EchoAsync(b, Payload)
        );
        Add(Attach, "Attach_EmptyInput_IsClosed", "A program without input reads end-of-file.", static b => EchoAsync(b, []));
        Add(Attach, "Attach_TooMuchOutput_ExceedsTheLimit", "Excess output is detectable, and does not stop the program.", OverflowAsync);
        Add(
            Attach | Adoption,
            "Attach_AfterCrashAndExit_Replays",
            "A new controller replays an exited program's output.",
            ReplayExitedAsync
        );
        Add(
            Attach | Adoption,
            "Attach_AfterCrash_ReplaysAndFollows",
            "Detaching leaves the program running, and loses no output.",
            ReplayRunningAsync
        );
        Add(Files, "Files_Tree_IsReadBack", "Files keep their bytes and modes, and stay readable after the task stops.", static b =>
            TreeAsync(b, crashes: false)
        );
        Add(Files | Adoption, "Files_AfterCrash_AreReadBack", "A new controller can read the files.", static b =>
            TreeAsync(b, crashes: true)
        );
        Add(
            Files | Attach,
            "Files_WrittenBeforeStart_ReachTheProgram",
            "The program sees files that were written after prepare.",
            InputFileAsync
        );
        Add(Files, "Files_MissingPath_IsNotFound", "Reading a missing path fails with NotFound.", MissingFileAsync);
        Add(Files, "Files_Link_IsNeverFollowed", "A symbolic link is listed, but nothing is read through it.", LinkAsync);
        Add(
            Connections,
            "Connect_HalfClosed_GetsTheResponse",
            "Connections are independent, byte-exact, and support half-close.",
            static b => ConnectAsync(b, crashes: false)
        );
        Add(Connections | Adoption, "Connect_AfterCrash_Works", "A new controller can connect to the task.", static b =>
            ConnectAsync(b, crashes: true)
        );
        Add(Connections, "Connect_ClosedPort_IsRefused", "Connecting to a closed port fails with FailedPrecondition.", RefusedAsync);
        Add(Commands, "Command_BinaryInput_IsEchoedExactly", "A command has byte-exact streams and its own exit code.", static b =>
            CommandAsync(b, Payload)
        );
        Add(Commands, "Command_Killed_LeavesTheTaskRunning", "Killing a command stops only that command.", static b =>
            KillAsync(b, crashes: false)
        );
        Add(
            Commands | Adoption,
            "Command_AfterCrash_CanBeKilled",
            "A command survives its controller, and a new one can kill it.",
            static b => KillAsync(b, crashes: true)
        );
        Add(
            Commands | Adoption,
            "Command_AfterCrashAndExit_IsFound",
            "A new controller gets the exit code, and all output or an error.",
            FindCommandAsync
        );
        Add(Commands, "Command_InStoppedTask_IsRejected", "A command cannot start in a task that has stopped.", StoppedAsync);

        // One timeout covers the whole case, because any read or write can hang.
        void Add(ConformanceFeatures needs, string name, string description, Func<CaseContext, Task> run) =>
            cases.Add(needs, name, description, bench => bench.ExpectSuccessAsync("the case", run(bench)));
    }

    private static async Task<TaskUnderTest> EchoAsync(CaseContext bench, byte[] input)
    {
        TaskUnderTest subject = await PrepareAsync(bench, Echo, MaxOutput);
        ExpectEcho(input, await RunAsync(bench, subject, input));
        return subject;
    }

    private static async Task OverflowAsync(CaseContext bench)
    {
        const int Limit = 1000;
        (byte[] output, byte[] error) = await RunAsync(bench, await PrepareAsync(bench, Echo, Limit), Payload);
        CaseContext.Require(output.Length > Limit, $"only {output.Length} bytes arrived, so the output does not appear truncated");
        ExpectEcho(Payload[..Limit], (output[..Limit], error));
    }

    private static async Task ReplayExitedAsync(CaseContext bench)
    {
        TaskUnderTest subject = await EchoAsync(bench, Payload);
        for (int times = 0; times < 2; times++)
        {
            await bench.CrashAsync();
            ExpectEcho(Payload, await ReadAsync(await AttachAsync(subject, [1, 2, 3], bench.Cancellation)));
            await subject.ExpectExitAsync(ExitCode);
        }
    }

    private static async Task ReplayRunningAsync(CaseContext bench)
    {
        TaskUnderTest subject = await PrepareAsync(bench, Echo with { ExitCode = null }, MaxOutput);
        using var detach = CancellationTokenSource.CreateLinkedTokenSource(bench.Cancellation);
        Task first = ReadAsync(await AttachAsync(subject, Payload, detach.Token));
        await subject.StartAsync();
        await subject.ExpectRunningAsync();
        detach.Cancel();
        await bench.CrashAsync(first);

        Task<(byte[], byte[])> replay = ReadAsync(await AttachAsync(subject, [], bench.Cancellation));
        await bench.WaitBrieflyAsync();
        await subject.ExpectRunningAsync();
        CaseContext.Require(!replay.IsCompletedSuccessfully, "the output completed while the program was still running");
        await subject.TerminateAsync();
        ExpectEcho(Payload, await replay);
    }

    private static async Task TreeAsync(CaseContext bench, bool crashes)
    {
        const UnixFileMode Executable = (UnixFileMode)0b111_101_101;
        TaskUnderTest subject = await PrepareAsync(bench, ConformanceWork.UntilStopped);
        await WriteAsync(bench, subject, NewFile("tree/sub dir/ü", Payload), NewFile("tree/short", Payload), NewFile("tree-sibling", [1]));
        await subject.StartAsync();
        await WriteAsync(
            bench,
            subject,
            NewFile("tree/short", [42]),
            new TaskFile("tree/tool") { Mode = Executable },
            new TaskFile("tree/empty") { Kind = TaskFileKind.Directory, Mode = Executable }
        );
        await subject.TerminateAsync();
        if (crashes)
        {
            await bench.CrashAsync();
        }

        var tree = await ReadTreeAsync(bench, subject, "tree");
        ExpectListing(":Directory, empty:Directory, short:File, sub dir:Directory, sub dir/ü:File, tool:File", tree);
        ExpectBytes("the nested file", Payload, tree["sub dir/ü"].Content);
        byte[] overwritten = (await ReadTreeAsync(bench, subject, "tree/short"))[""].Content;
        ExpectBytes("the overwritten file", [42], overwritten);
        CaseContext.Require(tree["tool"].File.Mode == Executable, $"an executable file has the mode {tree["tool"].File.Mode}");
    }

    private static async Task InputFileAsync(CaseContext bench)
    {
        TaskUnderTest subject = await PrepareAsync(bench, Echo with { PrintsFile = "in/data" }, MaxOutput);
        await WriteAsync(bench, subject, NewFile("in/data", Payload));
        await subject.ExpectUnstartedAsync("writing files");
        ExpectEcho(Payload, await RunAsync(bench, subject, []));
    }

    private static async Task MissingFileAsync(CaseContext bench) =>
        await ExpectErrorAsync(
            bench,
            SwarmErrorCode.NotFound,
            ReadTreeAsync(bench, await StartAsync(bench, ConformanceWork.UntilStopped), "missing")
        );

    private static async Task LinkAsync(CaseContext bench)
    {
        TaskUnderTest subject = await PrepareAsync(bench, new ConformanceWork { CreatesLink = "out/link" });
        await WriteAsync(bench, subject, NewFile("out/data", [1]));
        await subject.StartAsync();
        await subject.ExpectRunningAsync();
        ExpectListing(":Directory, data:File, link:Other", await ReadTreeAsync(bench, subject, "out"));
        ExpectListing(":Other", await ReadTreeAsync(bench, subject, "out/link"));
        await ExpectErrorAsync(bench, SwarmErrorCode.InvalidArgument, ReadTreeAsync(bench, subject, "out/link/data"));
    }

    private static async Task ConnectAsync(CaseContext bench, bool crashes)
    {
        int port = bench.Target.GetFreePort();
        TaskUnderTest subject = await StartAsync(bench, new ConformanceWork { EchoPort = port });
        if (crashes)
        {
            await bench.CrashAsync();
        }

        ITaskConnectionSource source = Get<ITaskConnectionSource>(subject);
        Task<TaskConnection> attempt = null!;
        await bench.EventuallyAsync("the port accepts a connection", async () =>
        {
            CallOutcome end = await bench.CallAsync("connect", token => attempt = source.ConnectAsync(port, token), bench.Cancellation);
            return end.Error is not SwarmException { Code: SwarmErrorCode.FailedPrecondition };
        });
        await using TaskConnection first = await attempt;
        await using TaskConnection second = await source.ConnectAsync(port, bench.Cancellation);
        foreach (TaskConnection connection in new[] { second, first })
        {
            using var response = new MemoryStream();
            Task reading = connection.CopyToAsync(response, bench.Cancellation);
            await connection.WriteAsync(Payload, bench.Cancellation);
            await connection.CompleteWritesAsync(bench.Cancellation);
            await reading;
            ExpectBytes("the response", Payload, response.ToArray());
        }
    }

    private static async Task RefusedAsync(CaseContext bench)
    {
        ITaskConnectionSource source = Get<ITaskConnectionSource>(await StartAsync(bench, ConformanceWork.UntilStopped));
        Task attempt = CaseContext.Begin(token => source.ConnectAsync(bench.Target.GetFreePort(), token), bench.Cancellation);
        await ExpectErrorAsync(bench, SwarmErrorCode.FailedPrecondition, attempt);
    }

    private static async Task<(TaskUnderTest Subject, string Id)> CommandAsync(CaseContext bench, byte[] input)
    {
        TaskUnderTest subject = await StartAsync(bench, ConformanceWork.UntilStopped);
        await using ITaskCommand command = await StartCommandAsync(bench, subject, Echo, input);
        ExpectEcho(input, await ReadAsync(command.ReadOutputAsync(bench.Cancellation)));
        await ExpectExitAsync(bench, command);
        await command.KillAsync(bench.Cancellation);
        await subject.ExpectRunningAsync();
        return (subject, command.Id);
    }

    private static async Task KillAsync(CaseContext bench, bool crashes)
    {
        TaskUnderTest subject = await StartAsync(bench, ConformanceWork.UntilStopped);
        ITaskCommand command = await StartCommandAsync(bench, subject, ConformanceWork.UntilStopped, []);
        if (crashes)
        {
            string id = command.Id;
            await command.DisposeAsync();
            command = await FindAfterCrashAsync(bench, subject, id);
        }

        await using ITaskCommand running = command;
        Task output = ReadAsync(running.ReadOutputAsync(bench.Cancellation));
        Task<int> exit = running.WaitAsync(bench.Cancellation);
        await bench.WaitBrieflyAsync();
        CaseContext.Require(!exit.IsCompleted, "the wait completed before the command was killed");
        await running.KillAsync(bench.Cancellation);
        await bench.WaitForCompletionAsync("reading the killed command's output", output);
        int code = await exit;
        CaseContext.Require(code > 128, $"the killed command has exit code {code}, instead of 128 plus a signal number");
        await subject.ExpectRunningAsync();
    }

    private static async Task FindCommandAsync(CaseContext bench)
    {
        // With more input than a pipe holds, an executor may have to report the command as lost.
        byte[] input = Payload[..4096];
        (TaskUnderTest subject, string id) = await CommandAsync(bench, input);
        await using ITaskCommand command = await FindAfterCrashAsync(bench, subject, id);
        Task<(byte[], byte[])> replay = ReadAsync(command.ReadOutputAsync(bench.Cancellation));
        await bench.WaitForCompletionAsync("replaying the command's output", replay);
        if (CallOutcome.Of(replay).Error is null or ConformanceException)
        {
            ExpectEcho(input, await replay);
        }

        await ExpectExitAsync(bench, command);
        ITaskCommand? unknown = await Get<ITaskCommandSource>(subject).FindCommandAsync("unknown", default, bench.Cancellation);
        CaseContext.Require(unknown is null, "a command that was never started was found");
    }

    private static async Task StoppedAsync(CaseContext bench)
    {
        TaskUnderTest subject = await StartAsync(bench, ConformanceWork.UntilStopped);
        await subject.TerminateAsync();
        CallOutcome end = await bench.CallAsync("starting a command", _ => StartCommandAsync(bench, subject, Echo, []));
        CaseContext.Require(end, CallOutcomeKind.Fatal, "starting a command in a stopped task");
    }

    // Executors may treat runs and sandboxes specially, so the task must look like one.
    private static async Task<TaskUnderTest> PrepareAsync(CaseContext bench, ConformanceWork work, int? maxOutput = null)
    {
        TaskUnderTest subject = bench.NewTask(work);
        subject.Task.ServiceId = "";
        subject.Task.Slot = 0;
        TaskSettings.HoldLabel.Set(subject.Task.ServiceAnnotations.Labels, true);
        if (maxOutput is { } bytes)
        {
            subject.Task.DesiredState = TaskState.Complete;
            TaskSettings.MaxOutputLabel.Set(subject.Task.ServiceAnnotations.Labels, bytes);
        }

        await subject.PrepareAsync();
        return subject;
    }

    private static async Task<TaskUnderTest> StartAsync(CaseContext bench, ConformanceWork work)
    {
        TaskUnderTest subject = await PrepareAsync(bench, work);
        await subject.StartAsync();
        await subject.ExpectRunningAsync();
        return subject;
    }

    private static async Task<(byte[], byte[])> RunAsync(CaseContext bench, TaskUnderTest subject, byte[] input)
    {
        Task<(byte[], byte[])> output = ReadAsync(await AttachAsync(subject, input, bench.Cancellation));
        await subject.StartAsync();
        await subject.ExpectExitAsync(ExitCode);
        return await output;
    }

    private static T Get<T>(TaskUnderTest subject)
        where T : class => subject.Controller as T ?? throw new ConformanceException($"the controller does not implement {typeof(T).Name}");

    private static Task<IAsyncEnumerable<ExecChunk>> AttachAsync(TaskUnderTest subject, byte[] input, CancellationToken detach) =>
        Get<ITaskAttachSource>(subject).AttachAsync(input, TaskSettings.GetMaxOutput(subject.Task)!.Value, detach);

    private static Task<ITaskCommand> StartCommandAsync(CaseContext bench, TaskUnderTest subject, ConformanceWork work, byte[] input)
    {
        var start = new ExecStart { TaskId = subject.Task.Id, Command = { bench.Target.BuildCommand(work) } };
        var command = new CommandStart
        {
            Id = IIdGenerator.Default.NewId(),
            Program = start,
            MaxOutputBytes = MaxOutput,
        };
        return Get<ITaskCommandSource>(subject).StartCommandAsync(command, input, bench.Cancellation);
    }

    private static async Task<ITaskCommand> FindAfterCrashAsync(CaseContext bench, TaskUnderTest subject, string id)
    {
        await bench.CrashAsync();
        return await Get<ITaskCommandSource>(subject).FindCommandAsync(id, default, bench.Cancellation)
            ?? throw new ConformanceException($"the new controller did not find the command '{id}'");
    }

    private static async Task<(byte[], byte[])> ReadAsync(IAsyncEnumerable<ExecChunk> chunks)
    {
        // Copying only at the end catches an executor that reuses its buffers.
        List<ExecChunk> all = await chunks.ToListAsync();
        CaseContext.Require(all.TrueForAll(static chunk => chunk.Data.Length <= MaxChunkBytes), "a chunk is larger than 32 KiB");
        return (Join(LogStream.Stdout), Join(LogStream.Stderr));

        byte[] Join(LogStream stream) => [.. all.Where(chunk => chunk.Stream == stream).SelectMany(static chunk => chunk.Data.ToArray())];
    }

    private static TaskFile NewFile(string path, byte[] content) =>
        new(path) { Content = new MemoryStream(content), Length = content.Length };

    private static Task WriteAsync(CaseContext bench, TaskUnderTest subject, params TaskFile[] files) =>
        Get<ITaskFileSource>(subject).WriteFilesAsync(files.ToAsyncEnumerable(), bench.Cancellation);

    private static async Task<SortedDictionary<string, Entry>> ReadTreeAsync(CaseContext bench, TaskUnderTest subject, string path)
    {
        var tree = new SortedDictionary<string, Entry>(StringComparer.Ordinal);
        await foreach (TaskFile file in Get<ITaskFileSource>(subject).ReadFilesAsync(path, bench.Cancellation))
        {
            string parent = file.Path[..Math.Max(0, file.Path.LastIndexOf('/'))];
            CaseContext.Require(file.Path.Length == 0 || tree.ContainsKey(parent), $"'{file.Path}' arrived before its directory");
            using var content = new MemoryStream();
            await file.Content.CopyToAsync(content, bench.Cancellation);
            CaseContext.Require(
                content.Length == file.Length,
                $"'{file.Path}' has {content.Length} bytes, but its length is {file.Length}"
            );
            tree.Add(file.Path, new Entry(file, content.ToArray()));
        }

        return tree;
    }

    private static void ExpectListing(string expected, SortedDictionary<string, Entry> tree)
    {
        string actual = string.Join(", ", tree.Select(static entry => $"{entry.Key}:{entry.Value.File.Kind}"));
        CaseContext.Require(actual == expected, $"expected the files [{expected}], but found [{actual}]");
    }

    private static void ExpectEcho(byte[] input, (byte[] Output, byte[] Error) actual)
    {
        ExpectBytes("standard output", input, actual.Output);
        ExpectBytes("standard error", "done\n"u8, actual.Error);
    }

    private static void ExpectBytes(string what, ReadOnlySpan<byte> expected, ReadOnlySpan<byte> actual) =>
        CaseContext.Require(
            expected.SequenceEqual(actual),
            $"{what} differs at offset {expected.CommonPrefixLength(actual)}. Expected {expected.Length} bytes, and got {actual.Length}"
        );

    private static async Task ExpectExitAsync(CaseContext bench, ITaskCommand command)
    {
        int code = await command.WaitAsync(bench.Cancellation);
        CaseContext.Require(code == ExitCode, $"the command exited with code {ExitCode}, but the wait reported {code}");
    }

    private static async Task ExpectErrorAsync(CaseContext bench, SwarmErrorCode code, Task call)
    {
        await bench.WaitForCompletionAsync("the call", call);
        var end = CallOutcome.Of(call);
        CaseContext.Require((end.Error as SwarmException)?.Code == code, $"expected a SwarmException with the code {code}, but got {end}");
    }

    private sealed record Entry(TaskFile File, byte[] Content);
}
