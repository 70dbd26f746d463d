// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Data.Common;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace Swarm.EntityFrameworkCore;

/// <summary>The databases that the relay reads for one context type. Thread-safe.</summary>
internal sealed class OutboxDatabases(
    Type contextType,
    JobOutboxOptions options,
    Func<IServiceProvider, DbContext> createWithFactory,
    ExecutionContext? startup,
    IServiceScopeFactory scopes,
    TimeProvider time
)
{
    // A tenant that is no longer listed, or a table that gains row-level security, must stop accepting jobs.
    public static readonly TimeSpan RecheckInterval = TimeSpan.FromSeconds(10);

    // Connection string keywords that contain one of these words do not select a database.
    private static readonly string[] IgnoredSettings = ["password", "pwd", "timeout", "pool", "application"];

    private readonly ConcurrentDictionary<string, (string Tenant, long? CheckedAt)> _tenantsByTable = new(StringComparer.Ordinal);

    public Type Context => contextType;

    public JobOutboxOptions Options => options;

    /// <summary>Lists the tenants. An application without tenants has a single one with an empty name.</summary>
    public async Task<SortedSet<string>> ListTenantsAsync(CancellationToken stop)
    {
        await using AsyncServiceScope scope = scopes.CreateAsyncScope();
        IEnumerable<string> tenants = options.ListTenants is { } list ? await list(scope.ServiceProvider, stop) : [""];
        return new SortedSet<string>(tenants, StringComparer.Ordinal);
    }

    public async Task<T> UseAsync<T>(string tenant, Func<DbContext, Task<T>> use)
    {
        await using AsyncServiceScope scope = scopes.CreateAsyncScope();
        options.SelectTenant?.Invoke(scope.ServiceProvider, tenant);
        if (scope.ServiceProvider.GetService(contextType) is DbContext scoped)
        {
            return await use(scoped);
        }

        await using DbContext created = createWithFactory(scope.ServiceProvider);
        return await use(created);
    }

    /// <exception cref="InvalidOperationException">The relay does not read the table that this context writes to.</exception>
    public async Task RequireRelayAsync(DbContext context, CancellationToken stop)
    {
        string table = await IdentifyTableAsync(context, stop);
        _tenantsByTable.TryGetValue(table, out var known);
        if (known.CheckedAt is { } checkedAt && time.GetElapsedTime(checkedAt) < RecheckInterval)
        {
            return;
        }

        await RequireNoRowSecurityAsync(context, stop);
        if (startup is null)
        {
            await FindTenantAsync(table, known.Tenant, stop);
            return;
        }

        // The relay cannot see the caller's ambient state, such as a tenant in its HttpContext, so this check must not see it either.
        Task search = Task.CompletedTask;
        ExecutionContext.Run(startup, _ => search = FindTenantAsync(table, known.Tenant, stop), state: null);
        await search;
    }

    // A policy could hide jobs from the relay, or keep it from deleting them, and neither would raise an error. The check uses the caller's
    // connection, because waiting for a second one could deadlock an exhausted pool.
    public static async Task RequireNoRowSecurityAsync(DbContext context, CancellationToken stop)
    {
        if (
            context.Database.ProviderName != "Npgsql.EntityFrameworkCore.PostgreSQL"
            || context.Model.FindEntityType(typeof(JobOutboxRow)) is not { } row
            || row.GetTableName() is not { } name
        )
        {
            return;
        }

        DbConnection connection = context.Database.GetDbConnection();
        await using DbCommand command = connection.CreateCommand();
        DbParameter table = command.CreateParameter();
        table.Value = context.GetService<ISqlGenerationHelper>().DelimitIdentifier(name, row.GetSchema());
        command.Parameters.Add(table);
        command.CommandText = "SELECT row_security_active(to_regclass($1)::oid)";
        object? isActive;
        try
        {
            await context.Database.OpenConnectionAsync(stop);
            try
            {
                isActive = await command.ExecuteScalarAsync(stop);
            }
            finally
            {
                await context.Database.CloseConnectionAsync();
            }
        }
        catch (DbException)
        {
            // The connection is down or busy with a reader. The next query reports an outage, and the relay runs this check too.
            return;
        }

        if (isActive is true)
        {
            throw new InvalidOperationException(
                $"Row-level security applies to the outbox table {table.Value}, so the relay might never see the job. "
                    + $"Run ALTER TABLE {table.Value} DISABLE ROW LEVEL SECURITY."
            );
        }
    }

    // DbConnection.DataSource cannot be used here, because providers change it when the connection opens.
    private static async Task<string> IdentifyTableAsync(DbContext context, CancellationToken stop)
    {
        DbConnection connection = context.Database.GetDbConnection();
        string connectionString = connection.ConnectionString;
        string database = connection.Database;

        // An interceptor can supply the connection string lazily, or redirect the connection as it opens.
        IEnumerable<IInterceptor> interceptors = context.GetService<IDbContextOptions>().FindExtension<CoreOptionsExtension>()?.Interceptors
            ?? [];
        bool mustOpen = string.IsNullOrEmpty(connectionString) || interceptors.OfType<IDbConnectionInterceptor>().Any();
        if (mustOpen)
        {
            await context.Database.OpenConnectionAsync(stop);
            connectionString = connection.ConnectionString;
            database = connection.Database;
            await context.Database.CloseConnectionAsync();
        }

        // The provider's builder resolves synonyms, and the plain one lists only the keywords that are set.
        DbConnectionStringBuilder normalized = DbProviderFactories.GetFactory(connection)?.CreateConnectionStringBuilder() ?? new();
        normalized.ConnectionString = connectionString;
        var settings = new DbConnectionStringBuilder { ConnectionString = normalized.ConnectionString };
        IEnumerable<string> location = settings
            .Keys.Cast<string>()
            .Where(static key => !Array.Exists(IgnoredSettings, word => key.Contains(word, StringComparison.OrdinalIgnoreCase)))
            .Select(key => $"{key}={settings[key]}")
            .Order(StringComparer.Ordinal);

        // ChangeDatabase need not update the connection string. A login's default database is known only while the connection is open.
        bool isDatabaseKnown = mustOpen || settings.ContainsKey("Database") || settings.ContainsKey("Initial Catalog");
        string current = isDatabaseKnown ? database.ToUpperInvariant() : "";
        IEntityType? row = context.Model.FindEntityType(typeof(JobOutboxRow));
        return $"{string.Join(';', location)};{current};{row?.GetSchema()}.{row?.GetTableName()}";
    }

    private async Task FindTenantAsync(string table, string? likeliest, CancellationToken stop)
    {
        Exception? failure = null;
        foreach (string tenant in (await ListTenantsAsync(stop)).OrderBy(name => name != likeliest))
        {
            try
            {
                string relayed = await UseAsync(tenant, context => IdentifyTableAsync(context, stop));
                if (relayed == table)
                {
                    _tenantsByTable[table] = (tenant, time.GetTimestamp());
                    return;
                }

                // Shortens the search for this tenant's table, which has not had its own checks yet.
                _tenantsByTable.TryAdd(relayed, (tenant, CheckedAt: null));
            }
            catch (Exception e) when (!stop.IsCancellationRequested)
            {
                failure ??= e;
            }
        }

        _tenantsByTable.TryRemove(table, out _);
        string fix = options.ListTenants is null
            ? "The relay resolves the context outside a request. For a database per tenant, call UseTenants in the AddJobOutbox options"
            : "Make sure that UseTenants lists this tenant, and selects the same connection string and schema";
        throw new InvalidOperationException(
            $"No outbox relay reads the database of this {contextType.Name}, so the job would never run. {fix}.",
            failure
        );
    }
}
