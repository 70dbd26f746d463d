// SPDX-License-Identifier: Apache-2.0
using CsCheck;

namespace Swarm.Raft.Tests.Properties;

/// <summary>
/// Tests random sequences of membership changes against a model that keeps flags per ID, and checks the safety properties.
/// </summary>
public sealed class MembershipProperties
{
    private static readonly Gen<ConfChangeV2> s_changes = Gen.Select(
        Gen.Int[0, 9],
        Gen.Select(Gen.Int[0, 3], Gen.ULong[0, 6]).Array[0, 4],
        static (kind, singles) =>
        {
            if (kind == 0)
            {
                return ConfChangeV2.Leave;
            }

            if (kind <= 4 && singles.Length > 0)
            {
                return new ConfChange((ConfChangeType)singles[0].Item1, singles[0].Item2).AsV2();
            }

            return new ConfChangeV2(
                singles.Select(static s => new ConfChangeSingle((ConfChangeType)s.Item1, s.Item2)),
                kind switch
                {
                    <= 6 => ConfChangeTransition.Auto,
                    <= 8 => ConfChangeTransition.JointImplicit,
                    _ => ConfChangeTransition.JointExplicit,
                }
            );
        }
    );

    [Fact]
    public void Changes_DoWhatTheModelDoes_AndKeepWhatMustHold() =>
        s_changes
            .Array[1, 30]
            .Seeded()
            .Sample(
                static changes =>
                {
                    var configuration = new ConfState([1, 2, 3]);
                    var model = new Model();
                    foreach (ConfChangeV2 change in changes)
                    {
                        ConfState before = configuration;
                        bool done = MembershipChange.TryApply(before, ConfChangeV2.Decode(change.Encode()), out configuration);
                        Assert.Equal(model.Apply(change), done);
                        Assert.Equal(model.State(), configuration);
                        Holds(before, configuration, done);
                    }
                },
                iter: 5_000
            );

    [Fact]
    public void Changes_SurviveTheWire() =>
        Gen.Select(s_changes, Gen.Byte.Array[0, 20], Gen.ULong)
            .Seeded()
            .Sample(
                static (change, context, id) =>
                {
                    var with = new ConfChangeV2(change.Changes, change.Transition, context);
                    ConfChangeV2 back = ConfChangeV2.Decode(with.Encode());
                    Assert.Equal(with.Changes, back.Changes);
                    Assert.Equal(with.Transition, back.Transition);
                    Assert.Equal(context, back.Context.ToArray());
                    foreach (ConfChangeSingle single in change.Changes)
                    {
                        var one = new ConfChange(single.Type, single.NodeId, context, id);
                        ConfChange oneBack = ConfChange.Decode(one.Encode());
                        Assert.Equal((one.Type, one.NodeId, one.Id), (oneBack.Type, oneBack.NodeId, oneBack.Id));
                        Assert.Equal(context, oneBack.Context.ToArray());
                    }
                },
                iter: 2_000
            );

    [Fact]
    public void Bytes_OfAnyKind_AreReadOrRejected() =>
        Gen
            .Byte.Array[0, 40]
            .Seeded()
            .Sample(
                static bytes =>
                {
                    foreach (Action read in new Action[] { () => ConfChange.Decode(bytes), () => ConfChangeV2.Decode(bytes) })
                    {
                        try
                        {
                            read();
                        }
                        catch (FormatException)
                        {
                            // Invalid data is rejected.
                        }
                    }
                },
                iter: 20_000
            );

    private static void Holds(ConfState before, ConfState after, bool done)
    {
        if (!done)
        {
            Assert.Equal(before, after);
            return;
        }

        ulong[] voters = [.. after.Voters],
            outgoing = [.. after.VotersOutgoing],
            learners = [.. after.Learners],
            next = [.. after.LearnersNext];
        Assert.NotEmpty(voters);
        Assert.Empty(voters.Intersect(learners));
        Assert.Empty(voters.Intersect(next));
        Assert.Empty(outgoing.Intersect(learners));
        Assert.Empty(next.Except(outgoing));
        Assert.True(outgoing.Length > 0 || (next.Length == 0 && !after.AutoLeave));

        // This is what makes every change safe: any old quorum and any new quorum overlap (paper §6).
        ulong[] all = [.. before.AllIds().Union(after.AllIds())];
        for (int some = 0; some < 1 << all.Length; some++)
        {
            bool first = Majority.Vote(before, id => (some >> Array.IndexOf(all, id) & 1) == 1) == VoteResult.Won;
            bool second = Majority.Vote(after, id => (some >> Array.IndexOf(all, id) & 1) == 0) == VoteResult.Won;
            Assert.False(first && second, $"{before} and {after} can make different decisions");
        }
    }

    private sealed class Model
    {
        private readonly SortedDictionary<ulong, Flags> _members = new()
        {
            [1] = Flags.Voter,
            [2] = Flags.Voter,
            [3] = Flags.Voter,
        };
        private bool _autoLeave;

        [Flags]
        private enum Flags
        {
            None = 0,
            Voter = 1,
            Outgoing = 2,
            Learner = 4,
            LearnerNext = 8,
        }

        private bool IsJoint => _members.Values.Any(static f => f.HasFlag(Flags.Outgoing));

        internal ConfState State() =>
            new(Having(Flags.Voter), Having(Flags.Learner), Having(Flags.Outgoing), Having(Flags.LearnerNext), _autoLeave);

        internal bool Apply(ConfChangeV2 change)
        {
            bool wantsJoint = change.Transition != ConfChangeTransition.Auto || change.Changes.Count > 1;
            if (!wantsJoint && change.Changes.Count == 0)
            {
                return Leave();
            }

            if (IsJoint)
            {
                return false;
            }

            ulong[] votersBefore = [.. Having(Flags.Voter)];
            KeyValuePair<ulong, Flags>[] saved = [.. _members];
            if (wantsJoint)
            {
                foreach (ulong voter in votersBefore)
                {
                    _members[voter] |= Flags.Outgoing;
                }
            }

            foreach (ConfChangeSingle single in change.Changes.Where(static s => s.NodeId != 0 && s.Type != ConfChangeType.UpdateNode))
            {
                Flags stays = _members.GetValueOrDefault(single.NodeId) & Flags.Outgoing;
                _members[single.NodeId] =
                    stays
                    | (
                        single.Type switch
                        {
                            ConfChangeType.AddNode => Flags.Voter,
                            ConfChangeType.AddLearnerNode => stays == Flags.None ? Flags.Learner : Flags.LearnerNext,
                            _ => Flags.None,
                        }
                    );
            }

            ulong[] voters = [.. Having(Flags.Voter)];
            int differing = voters.Except(votersBefore).Count() + votersBefore.Except(voters).Count();
            if (voters.Length == 0 || (!wantsJoint && differing > 1))
            {
                _members.Clear();
                foreach ((ulong id, Flags flags) in saved)
                {
                    _members[id] = flags;
                }

                return false;
            }

            _autoLeave = wantsJoint && change.Transition != ConfChangeTransition.JointExplicit;
            return true;
        }

        private bool Leave()
        {
            if (!IsJoint)
            {
                return false;
            }

            foreach (ulong id in _members.Keys.ToArray())
            {
                Flags flags = _members[id] & ~Flags.Outgoing;
                _members[id] = flags.HasFlag(Flags.LearnerNext) ? Flags.Learner : flags;
            }

            _autoLeave = false;
            return true;
        }

        private IEnumerable<ulong> Having(Flags flag) => _members.Where(pair => pair.Value.HasFlag(flag)).Select(static pair => pair.Key);
    }
}
