// SPDX-License-Identifier: Apache-2.0
using Microsoft.EntityFrameworkCore;
using Swarm.EntityFrameworkCore;
using Swarm.Jobs;

namespace Swarm.Samples.Shop;

/// <summary>An order that the shop has accepted.</summary>
internal sealed record Order(int Id);

/// <summary>Stores orders and the outbox for their email jobs.</summary>
internal sealed class OrderDb(DbContextOptions<OrderDb> options, JobOutbox outbox) : DbContext(options)
{
    /// <summary>Saves an order and its email job in one transaction, unless the order already exists.</summary>
    public async Task<string> PlaceAsync(int order, CancellationToken stop)
    {
        string key = $"mail-{order}";
        if (await FindAsync<Order>([order], stop) is null)
        {
            Add(new Order(order));
            await outbox.For(this).EnqueueAsync(new SendMail(order), new() { UniqueKey = key }, stop);
            await SaveChangesAsync(stop);
        }

        return JobId.Create(nameof(SendMail), key);
    }

    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.AddJobOutbox().Entity<Order>().Property(static order => order.Id).ValueGeneratedNever();
}
