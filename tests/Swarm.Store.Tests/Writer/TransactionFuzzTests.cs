// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store.Tests.Support;

namespace Swarm.Store.Tests.Writer;

/// <summary>
/// Runs transactions of random writes over a few IDs and names, so that names move between objects and extensions are created and removed
/// within one transaction. The writer also applies each entry as a follower would, and throws if the states differ, so this test compares
/// the coalesced writes with the individual ones.
/// </summary>
public sealed class TransactionFuzzTests
{
    private static readonly Gen<(int Action, int Kind, int Id, int Name)> Write = Gen.Select(
        Gen.Int[0, 4],
        Gen.Int[0, 2],
        Gen.Int[0, 2],
        Gen.Int[0, 2]
    );

    [Fact]
    public void AnyTransactions_FollowersGetTheLeadersState()
    {
        int done = 0;
        Write
            .Array[1, 12]
            .Array[1, 20]
            .Seeded()
            .Sample(
                transactions =>
                {
                    WriterWorld world = new WriterWorld().Lead();
                    int rejected = 0;
                    foreach ((int Action, int Kind, int Id, int Name)[] writes in transactions)
                    {
                        if (writes.Length % 3 == 0)
                        {
                            // A transaction that throws at the end is rolled back completely, although others have already written to the
                            // same entry.
                            rejected++;
                            world.Write(tx =>
                            {
                                DoAll(tx, writes, ref done);
                                throw new SwarmException(SwarmErrorCode.InvalidArgument, "rejected by the test");
                            });
                        }

                        world.Write(tx => DoAll(tx, writes, ref done));
                        if (writes.Length % 2 == 0)
                        {
                            world.Settle();
                        }
                    }

                    world.Settle();

                    while (world.Manual.Committed < (ulong)world.Manual.Proposed.Count)
                    {
                        world.CommitNext();
                    }

                    Assert.Equal(0, world.Writer.Counters.Errors);
                    Assert.Equal(rejected, world.Writer.Counters.CommandsRejected);
                },
                iter: 400
            );
        Assert.True(done > 1000);
    }

    private static void DoAll(IStoreTransaction tx, (int Action, int Kind, int Id, int Name)[] writes, ref int done)
    {
        foreach (var write in writes)
        {
            try
            {
                Do(tx, write);
                Interlocked.Increment(ref done);
            }
            catch (SwarmException)
            {
                // A rejected write changes nothing, and the transaction continues.
            }
        }
    }

    private static void Do(IStoreTransaction tx, (int Action, int Kind, int Id, int Name) write)
    {
        string id = $"i{write.Id}";
        string name = $"n{write.Name}";
        switch (write.Kind, write.Action)
        {
            case (0, 0 or 1):
                tx.Create(Make.Service(id, name));
                break;
            case (0, 2 or 3):
                tx.Update((tx.Get<Service>(id) ?? Make.Service(id, name)).WithSpec(Make.Service("", name).Spec));
                break;
            case (0, _):
                tx.Remove<Service>(id);
                break;
            case (1, 0 or 1):
                tx.Create(
                    new Extension
                    {
                        Id = id,
                        Annotations = new() { Name = name },
                    }
                );
                break;
            case (1, 2 or 3):
                tx.Update((tx.Get<Extension>(id) ?? new() { Id = id }).WithAnnotations(new Annotations { Name = name }));
                break;
            case (1, _):
                tx.Remove<Extension>(id);
                break;
            case (2, 0 or 1):
                tx.Create(
                    new Resource
                    {
                        Id = id,
                        Kind = name,
                        Annotations = new() { Name = id },
                    }
                );
                break;
            case (2, 2 or 3):
                tx.Update((tx.Get<Resource>(id) ?? new() { Id = id }).WithKind(name));
                break;
            default:
                tx.Remove<Resource>(id);
                break;
        }
    }
}
