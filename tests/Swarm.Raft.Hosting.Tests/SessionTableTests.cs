// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Hosting.Tests;

/// <summary>Tests deduplication and its limits. The table goes through a snapshot after every entry.</summary>
public sealed class SessionTableTests
{
    private const int Expired = -(int)CommandStatus.Expired;
    private const int IdConflict = -(int)CommandStatus.IdConflict;

    // Room for three session results, and for two command IDs.
    private static readonly SessionLimits Limits = new(Sessions: 2, SessionBytes: 200, Ids: 2, IdBytes: 100);
    private readonly ProposerSession _session = new(1);
    private SessionTable _table = new(Limits);
    private ulong _index;
    private byte _applied;

    [Fact]
    public void Resend_OutOfOrder_ReturnsTheOriginalResult()
    {
        SessionCommand first = Begin(_session);
        SessionCommand second = Begin(_session);
        Assert.Equal(1, Apply(second));
        Assert.Equal(2, Apply(first));
        _session.Complete(second.Number);
        Assert.Equal(3, Apply(Begin(_session)));

        Assert.Equal(2, Apply(first));
    }

    [Fact]
    public void AnsweredCommands_AreDiscarded_AndLateCopiesAreSkipped()
    {
        SessionCommand pending = Begin(new(2));
        Apply(pending);
        SessionCommand[] commands = new SessionCommand[10];
        for (int i = 0; i < commands.Length; i++)
        {
            commands[i] = Begin(_session);
            Apply(commands[i]);
            _session.Complete(commands[i].Number);
        }

        Assert.Equal(Expired, Apply(commands[0]));
        Assert.Equal(1, Apply(pending));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Resend_AfterEviction_IsSkipped_EvenIfTheSessionReturns(bool tooManySessions)
    {
        SessionCommand old = Begin(_session);
        Apply(old);
        var other = new ProposerSession(2);
        Apply(Begin(other));
        Apply(Begin(tooManySessions ? new ProposerSession(3) : other), resultBytes: tooManySessions ? 1 : 20);

        Assert.Equal(Expired, Apply(old));
        Assert.Equal(4, Apply(Begin(_session)));
        Assert.Equal(Expired, Apply(old));
    }

    [Fact]
    public void CommandId_OutlivesItsSession_UpToTheLimits()
    {
        Assert.Equal(1, Apply(Begin(new(1), "a")));
        Assert.Equal(2, Apply(Begin(new(2), "b")));
        Assert.Equal(IdConflict, Apply(Begin(new(3), "a", content: 9)));
        Assert.Equal(1, Apply(Begin(new(4), "a")));

        Assert.Equal(3, Apply(Begin(new(5), "c")));
        Assert.Equal(4, Apply(Begin(new(6), "a"), resultBytes: 99));
        Assert.Equal(5, Apply(Begin(new(7), "c")));
    }

    [Fact]
    public void Command_WithoutAHeader_IsRejected()
    {
        byte[] request = GroupRequest.Encode(GroupRequestKind.Propose, relay: false, TimeSpan.Zero, new byte[100]);

        Assert.Throws<InvalidOperationException>(() => GroupRequest.DecodeRequest(request));
        Assert.Throws<InvalidDataException>(() => SessionCommand.Decode(new byte[100]));
    }

    private SessionCommand Begin(ProposerSession session, string? id = null, byte content = 0) =>
        session.Begin(new[] { content }, id is null ? null : CommandId.Create(id, [content]), _index);

    /// <summary>Returns the command's position among the applied commands, or its negated status.</summary>
    private int Apply(SessionCommand command, int resultBytes = 1)
    {
        byte[] outcome = _table.Apply(new LogEntry(1, ++_index, command.Encode()), _ => [0, ++_applied, .. new byte[resultBytes - 1]]);
        using var snapshot = new MemoryStream();
        _table.Capture()(snapshot);
        snapshot.Position = 0;
        _table = SessionTable.Read(snapshot, Limits);
        return outcome[0] == 0 ? outcome[1] : -outcome[0];
    }
}
