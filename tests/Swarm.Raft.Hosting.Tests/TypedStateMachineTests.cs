// SPDX-License-Identifier: Apache-2.0
using System.Numerics;
using System.Text;
using System.Text.Json.Serialization;

namespace Swarm.Raft.Hosting.Tests;

public sealed partial class TypedStateMachineTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void SubtypesTuplesAndEnums_RoundTrip(bool generated)
    {
        ITypedStateMachine machine = generated ? new Echo<Command>(Context.Default) : new Echo<Command>();
        var command = new Move((3, 4), DayOfWeek.Friday);

        byte[] bytes = machine.EncodeCommand(command);

        Assert.Contains("Friday", Encoding.UTF8.GetString(bytes), StringComparison.Ordinal);
        Assert.Equal(command, machine.DecodeResult(Apply(machine, bytes)));
    }

    [Fact]
    public void WrongTypesAndLossyCommands_AreRejectedBeforeTheProposal()
    {
        AssertRejected<int>("text");
        AssertRejected<Plain[]>(new Plain[] { new Undeclared(1) });
        AssertRejected<List<object>>(new List<object> { 1 });
        AssertRejected<GetOnly>(new GetOnly { Items = { 1 } });
        AssertRejected<Hidden>(new Hidden { Amount = 1 });
    }

    [Fact]
    public void ValuesThatJsonWouldChange_AreRejectedWithAdvice()
    {
        var local = new DateTime(2026, 1, 1, 0, 0, 0, DateTimeKind.Local);

        AssertRejected<DateTime?>(local, "UTC or DateTimeOffset");
        AssertRejected<Dictionary<DateTime, int>>(new Dictionary<DateTime, int> { [local] = 1 }, "UTC or DateTimeOffset");
        AssertRejected<string>("\U0001F600\uD83D", "lone surrogate");
        AssertRejected<char>('\uD83D', "lone surrogate");
        AssertRejected<PageCollection>(new PageCollection { Total = 1 }, "Move Total");
        AssertRejected<BigInteger>(BigInteger.One, "another type or a JsonConverter");
        AssertRejected<Stack<int>>(new Stack<int>([1, 2]), "another type or a JsonConverter");
    }

    [Fact]
    public void JsonSnapshots_RoundTrip() =>
        RaftStateMachineVerifier.Verify(
            static () => new Cell<Dictionary<DateTime, (string, int)>>([]),
            static cell => string.Join(',', cell.State),
            new Dictionary<DateTime, (string, int)> { [DateTime.UnixEpoch] = ("\U0001F600", 1) }
        );

    [Fact]
    public void LossyJsonSnapshots_FailTheStartupCheck()
    {
        var empty = new Cell<Dictionary<string, Account>>([]);
        var filled = new Cell<GetOnly>(new GetOnly { Items = { 1 } });

        Assert.Contains("Balance", Assert.Throws<InvalidOperationException>(empty.CheckSnapshots).Message, StringComparison.Ordinal);
        Assert.Contains("changed", Assert.Throws<InvalidOperationException>(filled.CheckSnapshots).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void RawBytes_AreRefusedWithoutStoppingTheMember()
    {
        ITypedStateMachine machine = new Echo<int>();

        byte[] result = Apply(machine, [1, 2, 3]);

        Assert.Throws<InvalidOperationException>(() => machine.DecodeResult(result));
    }

    [Fact]
    public void CommandOfANewerVersion_StopsTheMemberInsteadOfDiverging()
    {
        ITypedStateMachine newer = new Echo<Undeclared>();
        byte[] command = newer.EncodeCommand(new Undeclared(1));

        Assert.Throws<InvalidDataException>(() => Apply(new Echo<Plain>(), command));
    }

    [Fact]
    public void Verifier_AcceptsACorrectStateMachine() => Verify("");

    [Theory]
    [InlineData("outside input", "not deterministic")]
    [InlineData("mutable view", "did not restore")]
    [InlineData("no reset", "previous state")]
    [InlineData("constant", "never changed")]
    [InlineData("throws", "Command 2 failed: boom")]
    public void Verifier_FindsEachBug(string bug, string message) =>
        Assert.Contains(message, Assert.Throws<InvalidOperationException>(() => Verify(bug)).Message, StringComparison.Ordinal);

    private static void Verify(string bug)
    {
        int instances = 0;
        RaftStateMachineVerifier.Verify(() => new Sum(bug, instances++), sum => bug == "constant" ? "" : $"{sum.Value}", 1, 2, 3);
    }

    private static void AssertRejected<T>(object command, string advice = "")
    {
        ITypedStateMachine machine = new Echo<T>();
        ArgumentException error = Assert.Throws<ArgumentException>(() => machine.EncodeCommand(command));
        Assert.Contains(advice, error.Message, StringComparison.Ordinal);
    }

    private static byte[] Apply(ITypedStateMachine machine, byte[] command) =>
        (byte[])((IRaftStateMachine)machine).Apply(new LogEntry(1, 1, command))!;

    [JsonDerivedType(typeof(Move), "move")]
    internal abstract record Command;

    internal sealed record Move((int, int) To, DayOfWeek Day) : Command;

    private record Plain;

    private sealed record Undeclared(int Amount) : Plain;

    private sealed class GetOnly
    {
        public List<int> Items { get; } = [];
    }

    private sealed class Hidden
    {
        internal int Amount { get; set; }
    }

    private sealed class PageCollection : List<int>
    {
        public int Total { get; set; }
    }

    private sealed class Account
    {
        public int Balance { get; private set; }

        public void Deposit(int amount) => Balance += amount;
    }

    private sealed class Cell<T>(T initial) : RaftStateMachine<T, T>
    {
        public T State { get; private set; } = initial;

        protected override T Apply(T command) => State = command;

        protected override void WriteSnapshot(Stream output) => WriteJson(output, State);

        protected override void ReadSnapshot(Stream input) => State = ReadJson<T>(input);
    }

    [JsonSourceGenerationOptions(UseStringEnumConverter = true)]
    [JsonSerializable(typeof(Command))]
    internal sealed partial class Context : JsonSerializerContext;

    private sealed class Echo<T> : RaftStateMachine<T, T>
    {
        public Echo() { }

        public Echo(JsonSerializerContext context)
            : base(context) { }

        protected override T Apply(T command) => command;

        protected override void WriteSnapshot(Stream output) { }

        protected override void ReadSnapshot(Stream input) { }
    }

    private sealed class Sum(string bug, int instance) : RaftStateMachine<int, int>
    {
        public int Value { get; private set; }

        protected override int Apply(int command)
        {
            Value += command + (bug == "outside input" ? instance : 0);
            return bug == "throws" && command == 2 ? throw new FormatException("boom") : Value;
        }

        protected override void WriteSnapshot(Stream output) => output.WriteByte((byte)Value);

        protected override void ReadSnapshot(Stream input) => Value = input.ReadByte() + (bug == "no reset" ? Value : 0);

        protected override Action<Stream>? CaptureSnapshot() => bug == "mutable view" ? new Action<Stream>(WriteSnapshot) : null;
    }
}
