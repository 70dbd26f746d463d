// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Swarm.Compose;
using Swarm.Core;

namespace Swarm.Aspire.Composing;

/// <summary>An application rendered as a Compose file, with variable values kept separately. Immutable.</summary>
internal sealed class ComposeApplication
{
    /// <summary>The Compose file name, which also appears in error messages.</summary>
    public const string FileName = "compose.yaml";

    private static readonly JsonSerializerOptions _json = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        WriteIndented = true,
    };

    private ComposeApplication(string text, ComposeVariables variables, IReadOnlyCollection<string> warnings)
    {
        Text = text;
        Variables = variables.All;
        Secrets = variables.Secrets;
        Warnings = warnings;
    }

    /// <summary>Gets the file contents.</summary>
    public string Text { get; }

    /// <summary>Gets the file's variables, ordered by name.</summary>
    public IReadOnlyCollection<ComposeVariable> Variables { get; }

    /// <summary>Gets a map from Compose secret names to variable names.</summary>
    public IReadOnlyDictionary<string, string> Secrets { get; }

    /// <summary>Gets the warnings raised while generating the file.</summary>
    public IReadOnlyCollection<string> Warnings { get; }

    /// <summary>Generates the Compose file for an application.</summary>
    /// <param name="environment">The target environment.</param>
    /// <param name="execution">The execution context passed to resource callbacks.</param>
    /// <param name="cancellationToken">Cancels the resource callbacks.</param>
    /// <returns>The generated file.</returns>
    /// <exception cref="SwarmException">A resource cannot run in a cluster.</exception>
    public static async Task<ComposeApplication> CreateAsync(
        SwarmEnvironmentResource environment,
        DistributedApplicationModel model,
        DistributedApplicationExecutionContext execution,
        CancellationToken cancellationToken
    )
    {
        var resources = new ApplicationServices(environment, model);
        if (resources.Resources.Count == 0)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, "the application has no projects or containers to deploy");
        }

        var variables = new ComposeVariables(model.Resources.OfType<ParameterResource>().Select(static p => p.Name));
        var values = new ValueWriter(environment, resources, variables, cancellationToken);
        var storage = new StorageWriter();
        var writer = new ServiceWriter(execution, resources, variables, values, storage);
        var services = new JsonObject();
        foreach (IResource resource in resources.Resources)
        {
            services[ApplicationServices.GetName(resource)] = await writer.WriteAsync(resource, cancellationToken);
        }

        var secrets = new JsonObject();
        foreach ((string secret, string variable) in variables.Secrets)
        {
            secrets[secret] = new JsonObject { ["environment"] = variable };
        }

        var file = new JsonObject { ["services"] = services };
        (string Name, JsonObject Objects)[] sections = [("volumes", storage.Volumes), ("secrets", secrets), ("configs", storage.Configs)];
        foreach ((string name, JsonObject objects) in sections.Where(static s => s.Objects.Count > 0))
        {
            file[name] = objects;
        }

        return new ComposeApplication(Format(file), variables, [.. values.Warnings, .. storage.Warnings]);
    }

    // JSON is valid YAML, so the Compose formatter can read it. This also validates the user's customizations.
    private static string Format(JsonObject file)
    {
        byte[] json = Encoding.UTF8.GetBytes(file.ToJsonString(_json));
        return ComposeFile.Format(
            [FileName],
            new ComposeOptions
            {
                ReadFile = _ => json,
                VariableFiles = [],
                KeepVariables = true,
            }
        );
    }
}
