// SPDX-License-Identifier: Apache-2.0
// Runs an in-memory store without a cluster. A controller reacts to a write, and the change feed reports both changes in one entry.
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Samples.StoreController;
using Swarm.Store;

Mailbox mailbox = new ThreadPoolMailboxFactory().Create("store");
await using var writer = new StoreWriter(
    new StoreWriterOptions(),
    new LocalProposer(mailbox),
    [() => new ConfigForEachSecret()],
    mailbox,
    seed: 1
);
writer.Start();

// Skip the feed's first item, which is the current state. Later items contain changes.
using FeedReader feed = writer.Feed.Subscribe();
feed.TryRead(out _);
await writer.SubmitAsync("add a secret", tx => tx.Create(
        new Secret
        {
            Id = tx.Ids.NewId(),
            Spec = new() { Annotations = new() { Name = "smtp" } },
        }
    ));

while (await feed.WaitAsync() && feed.TryRead(out FeedItem? item))
{
    if (item.Changes.Count > 0)
    {
        Console.WriteLine($"one entry added: {string.Join(", ", item.Changes.Select(change => change.Subject.GetType().Name))}");
        break;
    }
}
