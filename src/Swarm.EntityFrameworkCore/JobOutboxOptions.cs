// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EntityFrameworkCore;

/// <summary>Options for a context's outbox. Not thread-safe.</summary>
public sealed class JobOutboxOptions
{
    /// <summary>Gets or sets how often the relay polls an empty outbox, and how often it lists the tenants.</summary>
    /// <value>Between 10 milliseconds and 1 hour. The default is 1 second.</value>
    public TimeSpan PollInterval { get; set; } = TimeSpan.FromSeconds(1);

    internal Func<IServiceProvider, CancellationToken, Task<IEnumerable<string>>>? ListTenants { get; private set; }

    internal Action<IServiceProvider, string>? SelectTenant { get; private set; }

    /// <summary>Relays one outbox per tenant instead of the default one, for applications with a database or schema per tenant.</summary>
    /// <param name="list">Returns all tenant names. Keep a tenant listed until its outbox is empty.</param>
    /// <param name="select">Prepares a scope so that the context resolved from it connects to the given tenant's database.</param>
    /// <remarks>
    /// Both callbacks receive a new scope, run outside any request, and can be called concurrently. Each tenant is polled independently, so
    /// a broken database doesn't delay the others. Enqueuing into a database that the relay doesn't read throws. That check compares the
    /// connection string, database, schema and table after any connection interceptors have run.
    /// </remarks>
    public void UseTenants(
        Func<IServiceProvider, CancellationToken, Task<IEnumerable<string>>> list,
        Action<IServiceProvider, string> select
    )
    {
        ArgumentNullException.ThrowIfNull(list);
        ArgumentNullException.ThrowIfNull(select);
        ListTenants = list;
        SelectTenant = select;
    }
}
