// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Dotnet;
using Aspire.Hosting.Pipelines;
using Aspire.Hosting.Publishing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Compose;
using Swarm.EndToEnd.Testing;

namespace Swarm.Aspire.Tests.Support;

/// <summary>An Aspire application that runs pipeline steps as the Aspire CLI does, isolated from the user's own state.</summary>
internal sealed class TestApplication : IDisposable
{
    /// <summary>The value of the <c>cache-password</c> parameter.</summary>
    public const string Password = "p+w";

    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-aspire-").FullName;

    /// <summary>Gets the path of a project that really exists.</summary>
    public static string WebProject => Path.Combine(Tool.Root, "samples", "Applications", "Orders", "Orders.Web", "Orders.Web.csproj");

    /// <summary>Gets the image builder, which replaces <c>dotnet publish</c>.</summary>
    public TestImages Images { get; } = new();

    /// <summary>Gets or sets whether the user has set <see cref="Password"/>. Otherwise, each run generates a new password.</summary>
    public bool HasPassword { get; set; } = true;

    /// <summary>Gets the directory with the published files.</summary>
    public string Output => Path.Combine(_directory, "output");

    /// <summary>Adds <see cref="WebProject"/>. Its image is not built.</summary>
    public static IResourceBuilder<DotnetProjectResource> AddWeb(IDistributedApplicationBuilder builder, string name = "web") =>
        builder.AddDotnetProject(name, WebProject);

    /// <summary>Publishes an application and reads its Compose file.</summary>
    /// <param name="configure">Adds the resources.</param>
    /// <param name="variables">Variables in addition to those in the published file.</param>
    public async Task<Stack> PublishAsync(Action<IDistributedApplicationBuilder> configure, params (string Name, string Value)[] variables)
    {
        await RunAsync("publish", builder =>
        {
            builder.AddSwarmEnvironment("shop");
            configure(builder);
        });
        string file = Path.Combine(Output, "compose.yaml");
        var options = new ComposeOptions
        {
            Variables = variables.ToDictionary(static v => v.Name, static v => v.Value),
            VariableFiles = [Path.Combine(Output, "compose.env")],
        };
        return ComposeFile.Load("shop", [file], options);
    }

    /// <summary>Runs a pipeline step and its dependencies.</summary>
    /// <param name="step">The step name.</param>
    /// <param name="configure">Adds the resources.</param>
    /// <exception cref="InvalidOperationException">A step failed. The message contains its errors.</exception>
    public async Task RunAsync(string step, Action<IDistributedApplicationBuilder> configure)
    {
        IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(
            new DistributedApplicationOptions
            {
                Args =
                [
                    "--operation",
                    "publish",
                    "--step",
                    step,
                    "--output-path",
                    Output,
                    "--yes",
                    "true",
                    "--clear-cache",
                    "true",
                    .. HasPassword ? ["--Parameters:cache-password", Password] : Array.Empty<string>(),
                ],
                ProjectDirectory = _directory,
                DisableDashboard = true,
            }
        );
        configure(builder);
        var errors = new ErrorLog();
        builder.Services.AddSingleton<ILoggerProvider>(errors);
        builder.Services.AddSingleton<IDeploymentStateManager>(new NoDeploymentState());
        builder.Services.AddSingleton<IResourceContainerImageManager>(Images.CreateBuilder);
        await using DistributedApplication application = builder.Build();
        try
        {
            await application.RunAsync(TestContext.Current.CancellationToken);
        }
        catch (DistributedApplicationException e)
        {
            throw new InvalidOperationException(e.Message + errors.Text, e);
        }

        if (errors.Text.Length > 0)
        {
            throw new InvalidOperationException(errors.Text);
        }
    }

    public void Dispose()
    {
        Images.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    private sealed class ErrorLog : ILoggerProvider, ILogger
    {
        private readonly StringBuilder _text = new();

        public string Text
        {
            get
            {
                lock (_text)
                {
                    return _text.ToString();
                }
            }
        }

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (IsEnabled(logLevel))
            {
                lock (_text)
                {
                    _text.AppendLine(formatter(state, exception)).AppendLine(exception?.ToString());
                }
            }
        }

        public void Dispose() { }
    }

    // The real one writes to the home directory.
    private sealed class NoDeploymentState : IDeploymentStateManager
    {
        public string? StateFilePath => null;

        public Task<DeploymentStateSection> AcquireSectionAsync(string sectionName, CancellationToken cancellationToken = default) =>
            Task.FromResult(new DeploymentStateSection(sectionName, null, 0));

        public Task SaveSectionAsync(DeploymentStateSection section, CancellationToken cancellationToken = default) => Task.CompletedTask;

        public Task DeleteSectionAsync(DeploymentStateSection section, CancellationToken cancellationToken = default) => Task.CompletedTask;

        public Task ClearAllStateAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;
    }
}
