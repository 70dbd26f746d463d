// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Manager.Internal;
using Swarm.Raft.Internal;
using Swarm.Raft.Storage;

namespace Swarm.Manager.Tests.Consensus;

/// <summary>Tests the file that stores the Raft group's membership.</summary>
public sealed class MembersFileTests
{
    private const string Path = "/state/raft-members";
    private readonly SimulatedDisk _disk = new(1);

    public MembersFileTests() => _disk.CreateDirectory("/state");

    [Fact]
    public void LoadInto_WhatWasSaved_IsTheSame()
    {
        var saved = new RaftMemberTable();
        saved.Reset([ManagerOnDisk.MemberOf(1), ManagerOnDisk.MemberOf(2), ManagerOnDisk.MemberOf(ulong.MaxValue)], [7, 8]);
        saved.SetKind(1, RaftPeerKind.Native);
        saved.SetKind(2, RaftPeerKind.SwarmKit);
        saved.Apply(RaftMemberTable.CreateRemoval(ManagerOnDisk.MemberOf(9)));
        new MembersFile(Path, _disk).Save(saved);
        _disk.CutPower();

        var loaded = new RaftMemberTable();
        new MembersFile(Path, _disk).LoadInto(loaded);
        Assert.Equal(saved.All, loaded.All);
        Assert.Equal([7UL, 8UL, 9UL], loaded.RemovedIds);
        Assert.Equal((false, true), (loaded.IsRemovedByQuorum(8), loaded.IsRemovedByQuorum(9)));
        Assert.Equal(RaftPeerKind.Native, loaded.Find(1)!.Kind);
        Assert.Equal(RaftPeerKind.SwarmKit, loaded.Find(2)!.Kind);
        Assert.Equal(RaftPeerKind.Unknown, loaded.Find(ulong.MaxValue)!.Kind);
    }

    [Fact]
    public void LoadInto_ThenSave_KeepsTheText()
    {
        const string Text = "member 1 node1 host:1 Ours\nmember 2 node2 host:2 SwarmKit\nmember 3 node3 host:3 Unknown\nremoved 5\n";
        using (IBlockFile file = _disk.Create(Path))
        {
            file.WriteAt(0, WithChecksum(Text));
        }

        var members = new RaftMemberTable();
        new MembersFile(Path, _disk).LoadInto(members);
        Assert.Equal(RaftPeerKind.Native, members.Find(1)!.Kind);

        new MembersFile(Path, _disk).Save(members);
        using IBlockFile saved = _disk.Open(Path, writable: false);
        byte[] bytes = new byte[saved.Length];
        saved.ReadAt(0, bytes);
        Assert.EndsWith($"\n{Text}", Encoding.UTF8.GetString(bytes), StringComparison.Ordinal);
    }

    [Fact]
    public void LoadInto_NoFile_ChangesNothing()
    {
        var members = new RaftMemberTable();
        members.Reset([ManagerOnDisk.MemberOf(1)], []);
        var file = new MembersFile(Path, _disk);
        Assert.False(file.Exists);
        file.LoadInto(members);
        Assert.Single(members.All);
    }

    [Theory]
    [InlineData("member 1 node1 host:1")]
    [InlineData("member 0 node1 host:1 Ours")]
    [InlineData("member x node1 host:1 Ours")]
    [InlineData("member 1 node1 host:1 Theirs")]
    [InlineData("member 1 node1 host:1 9")]
    [InlineData("removed")]
    [InlineData("removed -1")]
    [InlineData("nonsense")]
    public void LoadInto_InvalidLine_LeavesTheMembersToTheLog(string line)
    {
        using (IBlockFile file = _disk.Create(Path))
        {
            file.WriteAt(0, WithChecksum($"removed 5\n{line}\n"));
        }

        var members = new RaftMemberTable();
        new MembersFile(Path, _disk).LoadInto(members);
        Assert.Empty(members.RemovedIds);
    }

    // A single corrupt digit could turn a removed member's ID into that of another member.
    [Fact]
    public void LoadInto_ChangedByte_LeavesTheMembersToTheLog()
    {
        var saved = new RaftMemberTable();
        saved.Reset([ManagerOnDisk.MemberOf(1)], [7]);
        new MembersFile(Path, _disk).Save(saved);
        using (IBlockFile file = _disk.Open(Path, writable: true))
        {
            file.WriteAt(file.Length - 2, "1"u8);
        }

        var members = new RaftMemberTable();
        new MembersFile(Path, _disk).LoadInto(members);
        Assert.Empty(members.RemovedIds);
    }

    [Fact]
    public void Save_StoppedAtEveryOperation_LeavesTheOldOnesOrTheNew()
    {
        var before = new RaftMemberTable();
        before.Reset([ManagerOnDisk.MemberOf(1)], []);
        new MembersFile(Path, _disk).Save(before);
        var after = new RaftMemberTable();
        after.Reset([ManagerOnDisk.MemberOf(1), ManagerOnDisk.MemberOf(2)], [3]);
        int outcomes = 0;
        for (int stop = 0; stop < 8; stop++)
        {
            SimulatedDisk disk = _disk.Copy((ulong)stop + 1);
            long first = disk.Calls;
            disk.Fault = (_, _, _) => disk.Calls - 1 - first >= stop ? 5 : 0;
            try
            {
                new MembersFile(Path, disk).Save(after);
            }
            catch (LogIOException)
            {
                // This error is expected.
            }

            disk.Fault = null;
            disk.CutPower();
            var found = new RaftMemberTable();
            new MembersFile(Path, disk).LoadInto(found);
            Assert.Equal(found.All.Count == 2, found.IsRemoved(3));
            outcomes |= found.All.Count;
        }

        Assert.Equal(0b11, outcomes);
    }

    private static byte[] WithChecksum(string text) =>
        Encoding.UTF8.GetBytes($"crc32c {Crc32C.Append(Crc32C.Start, Encoding.UTF8.GetBytes(text)):x8}\n{text}");
}
