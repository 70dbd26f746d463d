// SPDX-License-Identifier: Apache-2.0
using Microsoft.EntityFrameworkCore;

namespace Swarm.EntityFrameworkCore.Tests;

public sealed class SqliteOutboxTests : OutboxTests
{
    private volatile bool _isDown;

    protected override void UseDatabase(DbContextOptionsBuilder options) =>
        options.UseSqlite($"Data Source={Path.Combine(Folder.FullName, _isDown ? "missing" : "", "shop.db")};Pooling=False");

    protected override Task StartDatabaseAsync() => Task.FromResult(_isDown = false);

    protected override Task StopDatabaseAsync() => Task.FromResult(_isDown = true);
}
