// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Client.Tests.Watching;

/// <summary>
/// Changes objects at random and interrupts the watch at random, so that it either replays events or relists the objects while they are
/// changing.
/// </summary>
public sealed class WatchedObjectsTests
{
    [Fact]
    public void Changes_WithAnyInterruption_LeadToTheStoredObjects_AndNothingRepeats() =>
        Gen
            .ULong.Seeded()
            .Sample(
                static seed =>
                {
                    var run = new Run(seed);
                    run.List();
                    for (int i = 0; i < 60; i++)
                    {
                        run.Step();
                    }

                    run.Finish();
                },
                iter: 2_000
            );

    [Fact]
    public void Apply_TwoUpdatesInOneEntry_ReportsBoth()
    {
        var watched = new WatchedObjects<Config>(includeExisting: true);
        watched.Replace([At(1)]);

        ObjectChange<Config>? first = watched.Apply(WatchActionKind.WatchActionUpdate, At(2));
        Config second = At(2).WithSpec(new ConfigSpec());

        Assert.Equal(ObjectChangeKind.Updated, first?.Kind);
        Assert.Same(second, watched.Apply(WatchActionKind.WatchActionUpdate, second)?.Value);
        Assert.Null(watched.Apply(WatchActionKind.WatchActionUpdate, second));
    }

    private static Config At(ulong version, string id = "c") =>
        new()
        {
            Id = id,
            Meta = new Meta { Version = new ObjectVersion { Index = version } },
        };

    private sealed class Run(ulong seed)
    {
        private readonly SeededRandom _random = new(seed);
        private readonly SortedDictionary<string, Config> _stored = new(StringComparer.Ordinal);
        private readonly List<List<(WatchActionKind Action, Config Object)>> _entries = [];
        private readonly WatchedObjects<Config> _watched = new(includeExisting: true);
        private readonly SortedDictionary<string, Config> _seen = new(StringComparer.Ordinal);
        private readonly HashSet<string> _removed = new(StringComparer.Ordinal);
        private int _entry;
        private int _offset;
        private int _created;

        public void Step()
        {
            switch (_random.Next(8))
            {
                case 0:
                    List();
                    break;
                case 1:
                    // The watch resumes from the last complete entry, so the manager replays the current entry's events.
                    _offset = 0;
                    break;
                case 2 or 3:
                    Read(_random.Next(6));
                    break;
                default:
                    Write();
                    break;
            }
        }

        public void Finish()
        {
            List();
            Read(int.MaxValue);

            Assert.Equal(_stored, _seen);
        }

        // The watch is opened first, so the list may contain objects that are newer than the next events.
        public void List()
        {
            int opened = _entries.Count;
            for (int i = _random.Next(4); i > 0; i--)
            {
                Write();
            }

            foreach (ObjectChange<Config> change in _watched.Replace([.. _stored.Values]))
            {
                Check(change);
            }

            _entry = opened;
            _offset = 0;
        }

        private void Read(int count)
        {
            for (; count > 0 && _entry < _entries.Count; count--)
            {
                (WatchActionKind action, Config o) = _entries[_entry][_offset++];
                if (_watched.Apply(action, o) is { } change)
                {
                    Check(change);
                }

                if (_offset == _entries[_entry].Count)
                {
                    _watched.EndEntry();
                    _entry = _entry + 1;
                    _offset = 0;
                }
            }
        }

        // Writes one log entry, which changes up to three objects.
        private void Write()
        {
            ulong version = (ulong)_entries.Count + 1;
            var entry = new List<(WatchActionKind Action, Config Object)>();
            foreach (Config old in _stored.Values.Where(_ => _random.Next(4) == 0).Take(2).ToArray())
            {
                if (_random.Next(2) == 0)
                {
                    _stored.Remove(old.Id);
                    entry.Add((WatchActionKind.WatchActionRemove, old));
                }
                else
                {
                    _stored[old.Id] = At(version, old.Id);
                    entry.Add((WatchActionKind.WatchActionUpdate, _stored[old.Id]));
                }
            }

            if (entry.Count == 0 || _random.Next(2) == 0)
            {
                Config created = At(version, $"c{_created++:0000}");
                _stored.Add(created.Id, created);
                entry.Add((WatchActionKind.WatchActionCreate, created));
            }

            _entries.Add(entry);
        }

        private void Check(ObjectChange<Config> change)
        {
            Assert.DoesNotContain(change.Value.Id, _removed);
            switch (change.Kind)
            {
                case ObjectChangeKind.Removed:
                    Assert.True(_seen.Remove(change.Value.Id));
                    _removed.Add(change.Value.Id);
                    break;
                case ObjectChangeKind.Updated:
                    Assert.Same(_seen[change.Value.Id], change.Previous);
                    Assert.True(change.Value.Meta.Version.Index > change.Previous!.Meta.Version.Index);
                    _seen[change.Value.Id] = change.Value;
                    break;
                default:
                    _seen.Add(change.Value.Id, change.Value);
                    break;
            }
        }
    }
}
