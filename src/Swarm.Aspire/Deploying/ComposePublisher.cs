// SPDX-License-Identifier: Apache-2.0
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Pipelines;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Aspire.Composing;

namespace Swarm.Aspire.Deploying;

/// <summary>Writes a Compose file and an env file for its variables. Secret values are omitted.</summary>
internal sealed class ComposePublisher(SwarmEnvironmentResource environment, PipelineStepContext context)
{
    private const string VariablesFile = "compose.env";
    private const string PlainCharacters = "-_./:,@%+=";

    // The backslash must come first, because the other escapes introduce backslashes.
    private static readonly (string Character, string Escape)[] _escapes =
    [
        ("\\", "\\\\"),
        ("\"", "\\\""),
        ("$", "\\$"),
        ("\r", "\\r"),
        ("\n", "\\n"),
    ];

    /// <summary>Writes the files.</summary>
    public async Task PublishAsync()
    {
        CancellationToken cancellationToken = context.CancellationToken;
        ComposeApplication application = await ComposeApplication.CreateAsync(
            environment,
            context.Model,
            context.ExecutionContext,
            cancellationToken
        );
        foreach (string warning in application.Warnings)
        {
            context.ReportingStep.Log(LogLevel.Warning, warning);
        }

        // Each environment needs its own directory.
        var output = context.Services.GetRequiredService<IPipelineOutputService>();
        bool isOnlyOne = context.Model.Resources.OfType<IComputeEnvironmentResource>().Count() == 1;
        string directory = isOnlyOne ? output.GetOutputDirectory() : output.GetOutputDirectory(environment);
        Directory.CreateDirectory(directory);
        await File.WriteAllTextAsync(Path.Combine(directory, ComposeApplication.FileName), application.Text, cancellationToken);
        await File.WriteAllTextAsync(Path.Combine(directory, VariablesFile), await WriteVariablesAsync(application), cancellationToken);
        context.Summary.Add("Compose file", Path.Combine(directory, ComposeApplication.FileName));
    }

    private async Task<string> WriteVariablesAsync(ComposeApplication application)
    {
        var lines = new List<string>
        {
            "# To deploy the application, complete this file, then run:",
            $"# swarmctl stack deploy -c {ComposeApplication.FileName} --env-file {VariablesFile} {environment.StackName}",
        };
        foreach (ComposeVariable variable in application.Variables)
        {
            string? value = variable.IsSecret ? null : await ReadAsync(variable);
            lines.Add("");
            lines.Add($"# {variable.Description}{(variable.IsSecret ? " (secret)" : "")}");
            lines.Add(value is null ? $"# {variable.Name}=" : $"{variable.Name}={Quote(value)}");
        }

        return string.Join('\n', lines) + "\n";
    }

    // Docker Compose trims and interpolates unquoted values, and strips comments from them. Each value must fit on one line, so line breaks
    // need escapes, which work only in double quotes.
    private static string Quote(string value)
    {
        if (value.All(static c => char.IsAsciiLetterOrDigit(c) || PlainCharacters.Contains(c, StringComparison.Ordinal)))
        {
            return value;
        }

        if (value.AsSpan().IndexOfAny("'\\\r\n") < 0)
        {
            return $"'{value}'";
        }

        return $"\"{_escapes.Aggregate(value, static (text, e) => text.Replace(e.Character, e.Escape, StringComparison.Ordinal))}\"";
    }

    private async Task<string?> ReadAsync(ComposeVariable variable)
    {
        try
        {
            return await variable.ReadAsync(context.CancellationToken);
        }
        catch (DistributedApplicationException)
        {
            // The value may not be known yet. Leave it for the user to fill in.
            return null;
        }
    }
}
