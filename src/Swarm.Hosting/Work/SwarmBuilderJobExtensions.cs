// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Runs background services of the application as jobs: at planned times, or on request.</summary>
public static class SwarmBuilderJobExtensions
{
    private const int KeptRuns = 20;
    private const int MaxRetries = 100;
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromHours(1);

    // Timers support at most 49 days.
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromDays(30);

    /// <summary>
    /// Adds a job: work that runs on one node, and then ends. A run starts at the planned times, and when a program calls
    /// <see cref="JobOperations.RunAsync"/>. It never starts before the previous run has ended. Each attempt gets a new object from dependency
    /// injection, in its own scope. Its constructor can request a <see cref="JobContext"/> and an <see cref="InProcessTaskContext"/>.
    /// </summary>
    /// <typeparam name="T">The work. The run is complete when its <c>ExecuteAsync</c> returns. Do not add it with <c>AddHostedService</c>.</typeparam>
    /// <param name="builder">The builder.</param>
    /// <param name="name">The name of the job and of its service: letters, digits, '-' and '_', at most 63 characters.</param>
    /// <param name="cron">
    /// The planned times: minute, hour, day, month and day of the week, such as <c>30 3 * * *</c>. A planned run is skipped while another run
    /// has not ended. Default: the job runs only on request.
    /// </param>
    /// <param name="timeZone">The time zone of the planned times, for example <c>Europe/Vienna</c>. Default: UTC.</param>
    /// <param name="retries">
    /// The number of further attempts after an exception, from 0 to 100. The delay starts at 5 seconds, and doubles up to one hour. With 0,
    /// the run is not repeated even if its node is lost. Default: 3.
    /// </param>
    /// <param name="timeout">
    /// The time for each attempt, at most 30 days. After this time, the token of the work is cancelled, and the attempt fails. Default: no limit.
    /// </param>
    /// <param name="version">The version of the declaration, as for <c>DeclareService</c>. Default: the version of the program.</param>
    /// <param name="configure">Changes the service, for example its history: <c>service => service.KeepRuns(100)</c>.</param>
    /// <returns>The builder.</returns>
    /// <remarks>
    /// Add the same job on all hosts. Neither the start of the program nor a new version starts a run. If a node is lost or paused, its attempt
    /// can continue while another node repeats the run. <see cref="JobContext.FencingToken"/> protects your data in this case.
    /// </remarks>
    /// <exception cref="ArgumentException">
    /// The name is empty, a number is out of range, the version is not valid, or there is a time zone without planned times.
    /// </exception>
    /// <exception cref="SwarmException">The planned times, the time zone or a setting of the service is not valid.</exception>
    public static ISwarmBuilder AddJob<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        this ISwarmBuilder builder,
        string name,
        string? cron = null,
        string? timeZone = null,
        int retries = 3,
        TimeSpan? timeout = null,
        string? version = null,
        Action<ServiceBuilder>? configure = null
    )
        where T : BackgroundService
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfNegative(retries);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(retries, MaxRetries);
        if (timeout <= TimeSpan.Zero || timeout > MaxTimeout)
        {
            throw new ArgumentOutOfRangeException(nameof(timeout), timeout, "Use a time above 0 and up to 30 days, or null for no limit.");
        }

        ServiceBuilder job = ServiceBuilder.ReplicatedJob(name).Work(name).Label(JobRuns.OnRequestLabel, "true").KeepRuns(KeptRuns);
        job = retries == 0 ? job.NeverRestart() : job.RestartOnFailure(maxAttempts: retries).RestartWithBackoff(MaxRetryDelay);
        if (cron is not null)
        {
            job.Schedule(cron, timeZone);
        }
        else if (timeZone is not null)
        {
            throw new ArgumentException($"The job '{name}' has a time zone, but no planned times. Also set cron.", nameof(timeZone));
        }

        configure?.Invoke(job);
        ServiceSpec spec = SwarmBuilderWorkExtensions.Build(job, name, nameof(AddJob));
        ScopeValue<InProcessTaskContext>.AddTo(builder.Services, nameof(AddJob));
        ScopeValue<JobContext>.AddTo(builder.Services, nameof(AddJob));
        builder.Services.TryAddSingleton(static services => services.GetRequiredService<SwarmClient>().Jobs);
        return builder
            .UseInProcessExecutor(executor => executor.Register(name, (task, stop) => RunAsync<T>(task, timeout, stop)))
            .DeclareService(spec, version);
    }

    private static async Task RunAsync<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        InProcessTaskContext task,
        TimeSpan? timeout,
        CancellationToken stop
    )
        where T : BackgroundService
    {
        using var limit = new CancellationTokenSource(timeout ?? Timeout.InfiniteTimeSpan, task.Time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop, limit.Token);
        try
        {
            task.Services.GetRequiredService<ScopeValue<InProcessTaskContext>>().Value = task;
            task.Services.GetRequiredService<ScopeValue<JobContext>>().Value = CreateContext(task);

            // Code cannot be killed. But work that ignores its token must not prevent all later runs.
            await HostedWork
                .RunAsync<T>(task.Services, onStarted: null, end.Token)
                .WaitAsync(timeout + SwarmDefaults.StopGracePeriod ?? Timeout.InfiniteTimeSpan, task.Time, CancellationToken.None);

            // Work that returns because of its token has not completed.
            end.Token.ThrowIfCancellationRequested();
        }
        catch (Exception e) when (limit.IsCancellationRequested)
        {
            var error = new TimeoutException($"the job has exceeded its time limit of {GoDuration.Format(timeout.GetValueOrDefault())}", e);
            DeclarationLog.WorkFailed(task.Services.GetRequiredService<ILogger<T>>(), task.TaskName, error);
            throw error;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The executor would take this exception as a success. The run is complete only if its work is.
            throw new TaskExitException(1, "task: the job was stopped before its end");
        }
        catch (Exception e)
        {
            DeclarationLog.WorkFailed(task.Services.GetRequiredService<ILogger<T>>(), task.TaskName, e);
            throw;
        }
    }

    private static JobContext CreateContext(InProcessTaskContext task) =>
        long.TryParse(
            LabelValues.Find(task.Task.Annotations, JobRuns.NumberLabel),
            NumberStyles.None,
            CultureInfo.InvariantCulture,
            out long number
        )
            ? new JobContext(task.WorkName, LabelValues.Find(task.Task.Annotations, JobRuns.ArgumentLabel) ?? "", number)
            : throw new SwarmException(
                SwarmErrorCode.Unimplemented,
                "the manager that started this run does not support AddJob. Upgrade all managers"
            );
}
