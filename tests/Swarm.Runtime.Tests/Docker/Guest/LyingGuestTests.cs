// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Threading.Channels;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Core;
using Swarm.Guest;
using Swarm.Runtime.Docker.Guest;

namespace Swarm.Runtime.Docker.Tests;

/// <summary>A compromised guest can send anything. Whatever it sends, the node's calls end with an ordinary error, and it reads only so much.</summary>
public sealed class LyingGuestTests
{
    private static readonly long[] Numbers = [0, 1, 2, -1, 100, 40_000, int.MaxValue, long.MaxValue, long.MinValue];

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 200)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task RandomAnswers_EndEveryCall_WithoutAnUnexpectedError(int seed)
    {
        var random = new Random(seed);
        await using var guest = new Liar(
            (request, send) =>
            {
                for (int frames = random.Next(5); frames > 0; frames--)
                {
                    var payload = new Writer();
                    for (int fields = random.Next(7); fields > 0; fields--)
                    {
                        if (random.Next(4) == 0)
                        {
                            payload.AddBytes(random.GetItems<byte>([0, 10, 47, 0xC0, 0xFF], random.Next(300)));
                        }
                        else
                        {
                            payload.Add(random.GetItems(Numbers, 1)[0]);
                        }
                    }

                    // Unknown kinds and session control are rare, so that most sessions last long enough to reach the parsers.
                    send((FrameKind)(random.Next(30) == 0 ? random.Next(256) : random.Next(5, 13)), payload.Payload);
                }
            }
        );
        await using var program = new GuestProgram(guest.Client, "a", maxOutputBytes: 1000);
        Func<GuestConnection, CancellationToken, Task>[] calls =
        [
            async (_, stop) =>
                Assert.InRange((await program.ReadOutputAsync(stop).ToListAsync(stop)).Sum(static c => c.Data.Length), 0, 2000),
            (_, stop) => program.WriteInputAsync(1, 0, new byte[1_000_000], stop),
            (c, stop) => GuestFiles.ReadAsync(c.Open(Operation.ReadFiles), hasContent: true, stop).ToListAsync(stop).AsTask(),
            (c, stop) =>
                GuestLog.ReadAsync(c.Open(Operation.ReadLog), new LogSubscriptionOptions { Tail = -2 }, stop).ToListAsync(stop).AsTask(),
            async (c, stop) => await (await GuestTunnel.OpenAsync(c, 80, stop)).CopyToAsync(Stream.Null, stop),
            async (c, stop) => await ((GuestTunnel)await GuestTunnel.AcceptAsync(c, stop)).DrainAsync(stop),
        ];
        using var leave = new CancellationTokenSource();
        Task call = CallAsync(calls[seed % calls.Length]);

        // A program may be silent forever, but a kill always has a result.
        await guest.RunAsync(program.KillAsync(CancellationToken.None));
        await leave.CancelAsync();

        Exception? error = await Record.ExceptionAsync(() => call.WaitAsync(TestLimits.Hang));
        Assert.True(error is null or SwarmException or TaskExitException or IOException or OperationCanceledException, error?.ToString());

        async Task CallAsync(Func<GuestConnection, CancellationToken, Task> use) =>
            await use(await guest.Client.ConnectAsync(leave.Token), leave.Token);
    }

    [Theory]
    [InlineData(nameof(FrameKind.Data), 0)]
    [InlineData(nameof(FrameKind.Data), 1)]
    [InlineData(nameof(FrameKind.Data), 30_000)]
    [InlineData(nameof(FrameKind.Data), 1_000_000)]
    [InlineData(nameof(FrameKind.Credit), 8)]
    [InlineData(nameof(FrameKind.Hello), 8)]
    public async Task Flood_IsCutOff_AndTheContainerRemoved(string kind, int length)
    {
        await using var guest = new Liar(static (_, _) => { }) { Flood = (Enum.Parse<FrameKind>(kind), new byte[length]) };

        await guest.RunAsync(
            Assert.ThrowsAsync<TaskExitException>(() => guest.Client.WaitAsync(Operation.Wait, null, CancellationToken.None))
        );

        Assert.True(guest.Removed.Task.IsCompleted);
        Assert.InRange(guest.BytesRead, 1, 16 << 20);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Kill_Ignored_RemovesTheContainer(bool isSilent)
    {
        await using var guest = new Liar(static (_, _) => { }) { IsSilent = isSilent };
        await using var program = new GuestProgram(guest.Client, "a", maxOutputBytes: 1000);

        await guest.RunAsync(program.KillAsync(CancellationToken.None));

        Assert.True(guest.Client.End is TaskExitException { IsEvicted: true });
        Assert.True(guest.Removed.Task.IsCompleted);
    }

    [Theory]
    [InlineData(GuestProtocol.Version + 1, FrameKind.Result)]
    [InlineData(GuestProtocol.Version, FrameKind.Error)]
    [InlineData(GuestProtocol.Version, null)]
    internal async Task Greeting_WithAnotherVersionOrWithoutARenewal_RemovesTheContainer(int version, FrameKind? renewal)
    {
        await using var guest = new Liar(static (_, _) => { }) { Version = version, Renewal = renewal };

        await guest.RunAsync(
            Assert.ThrowsAsync<TaskExitException>(() => guest.Client.WaitAsync(Operation.Wait, null, CancellationToken.None))
        );

        Assert.True(guest.Removed.Task.IsCompleted);
    }

    [Fact]
    public async Task Output_RewoundWithinASession_RemovesTheContainer()
    {
        await using var guest = new Liar(
            static (_, send) =>
            {
                for (int i = 0; i < 2; i++)
                {
                    send(FrameKind.Accepted, default);
                    send(FrameKind.Data, new byte[1000]);
                }

                send(FrameKind.Result, default);
            }
        );
        await using var program = new GuestProgram(guest.Client, "a", maxOutputBytes: 1000);

        await guest.RunAsync(Assert.ThrowsAsync<TaskExitException>(() => program.ReadOutputAsync().ToListAsync().AsTask()));

        Assert.True(guest.Removed.Task.IsCompleted);
    }

    [Fact]
    public async Task Output_ThatNeverEnds_IsAwaitedOnlyForALimitedTime()
    {
        await using var guest = new Liar(static (_, _) => { });
        await using var program = new GuestProgram(guest.Client, "a", maxOutputBytes: 1000);
        Task reading = program.ReadOutputAsync().ToListAsync().AsTask();

        await guest.RunAsync(program.DrainAsync(TimeSpan.FromSeconds(1), guest.Time, CancellationToken.None));

        Assert.False(reading.IsCompleted);
    }

    [Fact]
    public async Task Timeout_ReportedByTheGuest_ReachesTheWaiter()
    {
        var exit = new ProgramExit(137, false, false, default, default, 0) { HasTimedOut = true };
        await using var guest = new Liar((_, send) => send(FrameKind.Result, exit.Write().Payload));
        await using var program = new GuestProgram(guest.Client, "a", maxOutputBytes: 1000);
        await guest.RunAsync(program.ReadOutputAsync().ToListAsync().AsTask());

        TaskExitException error = await Assert.ThrowsAsync<TaskExitException>(() => program.WaitAsync());

        Assert.Equal((137, true), (error.ExitCode, error.IsTimedOut));
    }

    // The guest's log holds at most 61,680 writes of one byte, and sends each in a frame of 25 bytes.
    [Theory]
    [InlineData(61_680, 25, false)]
    [InlineData(100_000, 1, true)]
    public async Task Log_InTinyFrames_IsRejectedOnlyBeyondWhatAGuestStores(int frames, int length, bool isRejected)
    {
        await using var guest = new Liar(
            (request, send) =>
            {
                long credit =
                    request.Kind == FrameKind.Open ? GuestProtocol.GetWindow(Operation.ReadLog) : new Reader(request.Payload).Number();
                for (; credit >= length + GuestProtocol.FrameCost && frames >= 0; credit -= length + GuestProtocol.FrameCost)
                {
                    send(frames-- > 0 ? FrameKind.Data : FrameKind.Result, new byte[length]);
                }
            }
        );
        GuestConnection connection = await guest.Client.ConnectAsync(CancellationToken.None);
        using GuestChannel channel = connection.Open(Operation.ReadLog);

        Exception? error = await Record.ExceptionAsync(() =>
            GuestLog
                .ReadAsync(channel, new LogSubscriptionOptions(), CancellationToken.None)
                .ToListAsync()
                .AsTask()
                .WaitAsync(TestLimits.Hang)
        );

        Assert.Equal(isRejected ? GuestConnection.HostileReason : null, error is SwarmException known ? known.Reason : error?.Message);
    }

    [Fact]
    public async Task Archives_WithRandomAnswers_EndWithoutAnUnexpectedError()
    {
        FrameKind[] kinds = [FrameKind.Data, FrameKind.Index, FrameKind.Index, FrameKind.Credit, FrameKind.File, FrameKind.End];
        for (int seed = 0; seed < 90; seed++)
        {
            var random = new Random(seed);
            await using var guest = new Liar(
                (_, send) =>
                {
                    Array.ForEach(random.GetItems(kinds, random.Next(3)), kind => send(kind, new byte[8 * random.Next(3)]));
                    send(
                        random.Next(4) == 0 ? FrameKind.Error : FrameKind.Result,
                        new Writer().Add(random.GetItems(Numbers, 1)[0]).Payload
                    );
                }
            );
            var files = GuestArchives.ForVolume(guest.Client, "/volume");
            Task call = (seed % 3) switch
            {
                0 => files.CaptureAsync(Stream.Null, Stream.Null, Stream.Null, CancellationToken.None),
                1 => files.RestoreAsync(new[] { Stream.Null }.ToAsyncEnumerable(), Stream.Null, CancellationToken.None),
                _ => files.MeasureFilesAsync(CancellationToken.None),
            };

            Exception? error = await Record.ExceptionAsync(() => guest.RunAsync(call));

            Assert.True(error is null or SwarmException or TaskExitException, $"{seed}: {error}");
        }
    }

    [Theory]
    [InlineData(FrameKind.Index, GuestProtocol.MaxDataBytes, "over 16 million files")]
    [InlineData(FrameKind.Index, 0, "unexpected Index frame")]
    [InlineData(FrameKind.Data, 1, "unexpected Data frame")]
    internal async Task Index_ThatNeverEnds_IsCutOff(FrameKind kind, int length, string message)
    {
        byte[] payload = new byte[length];
        await using var guest = new Liar(
            (request, send) =>
            {
                long credit = request.Kind switch
                {
                    FrameKind.Open => GuestProtocol.GetWindow(Operation.IndexFiles),
                    FrameKind.Credit => new Reader(request.Payload).Number(),
                    _ => 0,
                };
                for (; credit >= GuestProtocol.MaxDataBytes; credit -= GuestProtocol.MaxDataBytes + GuestProtocol.FrameCost)
                {
                    send(kind, payload);
                }
            }
        );

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
            GuestArchives.IndexImageAsync(guest.Client, CancellationToken.None).WaitAsync(TestLimits.Hang)
        );

        Assert.Contains(message, error.Message, StringComparison.Ordinal);
        Assert.InRange(guest.BytesRead, 1, GuestArchives.MaxIndexBytes + (8 << 20));
    }

    [Fact]
    public async Task Capture_ThatSendsNothing_FailsAfterALimitedTime()
    {
        var opened = new TaskCompletionSource();
        await using var guest = new Liar((_, _) => opened.TrySetResult());
        Task capture = GuestArchives
            .ForVolume(guest.Client, "/volume")
            .CaptureAsync(null, Stream.Null, Stream.Null, CancellationToken.None);
        await opened.Task.WaitAsync(TestLimits.Hang);

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => guest.RunAsync(capture));

        Assert.Contains(error.Code, (SwarmErrorCode[])[SwarmErrorCode.DeadlineExceeded, SwarmErrorCode.Unavailable]);
    }

    [Fact]
    public async Task HealthCheck_ThatIsInterrupted_IsRetriedOnlyAfterADelay()
    {
        var time = new FakeTimeProvider();
        int launches = 0;

        Task<string?> probe = GuestTaskController.ProbeAsync(Launch, new(), TimeSpan.FromSeconds(1), time, CancellationToken.None);
        Assert.Equal(1, launches);
        time.Advance(TimeSpan.FromSeconds(1));

        Assert.Null(await probe.WaitAsync(TestLimits.Hang));
        Assert.Equal(2, launches);

        Task<GuestProgram> Launch(ProgramRequest request) =>
            throw (++launches == 1 ? new SwarmException(SwarmErrorCode.Unavailable, "lost") : new TaskControllerException("stopped"));
    }

    [Fact]
    public void Frames_CutAtAnyByte_NeverYieldAPartialOneOrHideTheNext()
    {
        byte[] payload = [Frame.Delimiter, Frame.Escape, 0, 1, Frame.Escape, Frame.Delimiter];
        var bytes = new ArrayBufferWriter<byte>();
        new Frame(0xC0C1, 2, 3, FrameKind.Data, payload).WriteTo(bytes);
        for (int cut = 0; cut < bytes.WrittenCount - 1; cut++)
        {
            var reader = new FrameReader(100);
            ReadOnlyMemory<byte> input = (byte[])[.. bytes.WrittenSpan[..cut], .. bytes.WrittenSpan];

            Frame frame = reader.Read(ref input)!.Value;

            Assert.Equal(payload, frame.Payload.ToArray());
            Assert.Equal((0xC0C1u, 0), (frame.Session, input.Length));
        }
    }

    [Fact]
    public void Frames_ReadInPiecesOfAnySize_AreIntactUnlessTooLong()
    {
        var random = new Random(1);
        byte[][] payloads = [.. Enumerable.Range(0, 130).Select(n => random.GetItems<byte>([0, 1, 2, 3, 0xBF, 0xC0, 0xC1, 0xC2], n))];
        random.Shuffle(payloads);
        var bytes = new ArrayBufferWriter<byte>();
        Array.ForEach(payloads, payload => new Frame(1, 2, 3, FrameKind.Data, payload).WriteTo(bytes));
        foreach (int size in (int[])[1, 2, 17, 100, 100_000])
        {
            var reader = new FrameReader(100);
            List<byte[]> read = [];
            foreach (byte[] piece in bytes.WrittenSpan.ToArray().Chunk(size))
            {
                for (ReadOnlyMemory<byte> input = piece; reader.Read(ref input) is { } frame; )
                {
                    read.Add(frame.Payload.ToArray());
                }
            }

            Assert.Equal(payloads.Where(static payload => payload.Length <= 100), read);
        }
    }

    // Answers greetings and renewals honestly by default, and everything else as told.
    private sealed class Liar : IGuestContainer, IAsyncDisposable
    {
        private readonly FakeTimeProvider _time = new();
        private readonly Action<Frame, Action<FrameKind, ReadOnlyMemory<byte>>> _answer;
        private long _bytesRead;

        public Liar(Action<Frame, Action<FrameKind, ReadOnlyMemory<byte>>> answer)
        {
            _answer = answer;
            Client = new GuestClient(this, static () => TimeSpan.FromMinutes(1), new DockerExecutorOptions(), _time);
        }

        public GuestClient Client { get; }

        public TimeProvider Time => _time;

        public int Version { get; init; } = GuestProtocol.Version;

        public FrameKind? Renewal { get; init; } = FrameKind.Result;

        public bool IsSilent { get; init; }

        public (FrameKind Kind, byte[] Payload)? Flood { get; init; }

        public TaskCompletionSource<Exception> Removed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public long BytesRead => _bytesRead;

        // Time stands still during a flood, so only the flood itself can be the reason for a removal.
        public async Task RunAsync(Task call)
        {
            using var limit = new CancellationTokenSource(TestLimits.Hang);
            long read = -1;
            while (!call.IsCompleted)
            {
                limit.Token.ThrowIfCancellationRequested();
                _time.Advance(read == BytesRead && (Flood is null || IsClosed) ? TimeSpan.FromMilliseconds(10) : TimeSpan.Zero);
                read = BytesRead;
                await Task.Yield();
            }

            await call;
        }

        private bool IsClosed { get; set; }

        public Task<IGuestStreams> AttachAsync(bool isReturning, CancellationToken cancellationToken) =>
            Task.FromResult<IGuestStreams>(new Streams(this));

        public Task<Exception> WaitAsync(CancellationToken cancellationToken) => Removed.Task.WaitAsync(cancellationToken);

        public Task KillAsync(CancellationToken cancellationToken) =>
            Task.FromResult(Removed.TrySetResult(new TaskExitException("removed")));

        public ValueTask DisposeAsync()
        {
            Client.Dispose();
            return ValueTask.CompletedTask;
        }

        private sealed class Streams(Liar liar) : IGuestStreams
        {
            private readonly Channel<byte[]> _output = Channel.CreateUnbounded<byte[]>();
            private readonly FrameReader _reader = new(GuestProtocol.MaxRequestBytes);
            private Frame? _flooded;
            private uint _sent;

            public async Task<ExecChunk?> ReadAsync(CancellationToken cancellationToken)
            {
                lock (liar)
                {
                    if (_flooded is { } request && _output.Reader.Count == 0)
                    {
                        Send(request, liar.Flood!.Value.Kind, liar.Flood.Value.Payload);
                    }
                }

                byte[] data = await _output.Reader.ReadAsync(cancellationToken);
                Interlocked.Add(ref liar._bytesRead, data.Length);
                return new ExecChunk(LogStream.Stdout, data);
            }

            public Task WriteAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
            {
                lock (liar)
                {
                    while (!liar.IsSilent && _reader.Read(ref data) is { } frame)
                    {
                        Answer(frame);
                    }
                }

                return Task.CompletedTask;
            }

            public void Dispose() => liar.IsClosed = true;

            private void Answer(Frame frame)
            {
                if (frame.Kind == FrameKind.Hello)
                {
                    Send(frame, FrameKind.Hello, new Writer().Add(liar.Version).Payload);
                }
                else if (frame.Kind == FrameKind.Open && frame.Payload.Span[0] == (byte)Operation.Renew)
                {
                    if (liar.Renewal is { } kind)
                    {
                        Send(frame, kind, default);
                    }
                }
                else if (liar.Flood is { } flood)
                {
                    _flooded = frame;
                    Send(frame, flood.Kind, flood.Payload);
                }
                else
                {
                    liar._answer(frame, (kind, payload) => Send(frame, kind, payload));
                }
            }

            private void Send(Frame request, FrameKind kind, ReadOnlyMemory<byte> payload)
            {
                var bytes = new ArrayBufferWriter<byte>();
                (request with { Sequence = _sent++, Kind = kind, Payload = payload }).WriteTo(bytes);
                _output.Writer.TryWrite(bytes.WrittenSpan.ToArray());
            }
        }
    }
}
