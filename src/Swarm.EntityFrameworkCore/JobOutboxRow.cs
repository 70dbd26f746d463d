// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Jobs;

namespace Swarm.EntityFrameworkCore;

/// <summary>The entity type of the outbox table. Use it to customize the mapping or to query waiting jobs. Not thread-safe.</summary>
/// <remarks>Change rows with <c>ExecuteUpdate</c> or <c>ExecuteDelete</c>: this type does not raise change notifications.</remarks>
public class JobOutboxRow : INotifyPropertyChanging, INotifyPropertyChanged
{
    // Proxies and notification-based change tracking require these events and virtual properties on every entity type in the model.

    /// <inheritdoc/>
    public event PropertyChangingEventHandler? PropertyChanging
    {
        add { }
        remove { }
    }

    /// <inheritdoc/>
    public event PropertyChangedEventHandler? PropertyChanged
    {
        add { }
        remove { }
    }

    /// <summary>Gets or sets the database-generated row number, which determines the relay order.</summary>
    public virtual long Id { get; set; }

    /// <summary>Gets or sets the version of the row format.</summary>
    public virtual int FormatVersion { get; set; }

    /// <summary>Gets or sets the name of the job kind.</summary>
    public virtual string Kind { get; set; } = "";

    /// <summary>Gets or sets the key part of the job ID.</summary>
    public virtual string JobKey { get; set; } = "";

    /// <summary>Gets or sets the job's arguments, as JSON.</summary>
    public virtual string Arguments { get; set; } = "";

    /// <summary>Gets or sets the job's options and headers, as JSON.</summary>
    public virtual string Options { get; set; } = "";

    /// <summary>Gets or sets why the row was rejected, or null if it was not.</summary>
    public virtual string? Error { get; set; }

    internal static JobOutboxRow From(OutboxJob job) =>
        new()
        {
            FormatVersion = job.FormatVersion,
            Kind = job.Kind,
            JobKey = job.Key,
            Arguments = job.Arguments,
            Options = job.Options,
        };

    internal OutboxJob ToJob() =>
        new()
        {
            FormatVersion = FormatVersion,
            Kind = Kind,
            Key = JobKey,
            Arguments = Arguments,
            Options = Options,
        };
}
