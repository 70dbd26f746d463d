// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Aspire.Hosting.ApplicationModel;
using Swarm.Core;

namespace Swarm.Aspire.Composing;

/// <summary>
/// Writes values of an application as texts of a Compose file. In environment variables, a secret is a template: the nodes insert its value
/// when they start a container. So the cluster stores it only as a secret. Not thread-safe.
/// </summary>
/// <param name="environment">The environment of the cluster.</param>
/// <param name="services">The services of the cluster.</param>
/// <param name="variables">Collects the variables of the file.</param>
/// <param name="cancellationToken">Cancels the reading of values.</param>
internal sealed class ValueWriter(
    SwarmEnvironmentResource environment,
    ApplicationServices services,
    ComposeVariables variables,
    CancellationToken cancellationToken
)
{
    // This character is in no text of an application.
    private const char Mark = '\u0001';

    /// <summary>Gets the problems that did not prevent the writing.</summary>
    public SortedSet<string> Warnings { get; } = new(StringComparer.Ordinal);

    /// <summary>Writes a text, so that neither Compose nor the nodes replace a part of it.</summary>
    /// <param name="isTemplate">True for environment variables.</param>
    /// <returns>The text for the file.</returns>
    public static string Escape(string text, bool isTemplate = false)
    {
        string escaped = text.Replace("$", "$$", StringComparison.Ordinal);
        return isTemplate ? escaped.Replace("{{", """{{"{{"}}""", StringComparison.Ordinal) : escaped;
    }

    /// <summary>Writes the value of an environment variable.</summary>
    /// <param name="value">The value in the application.</param>
    /// <param name="secrets">Receives the secrets that the service needs for it.</param>
    /// <returns>The text for the file.</returns>
    /// <exception cref="SwarmException">The value refers to a resource that is not deployed, or has an unknown format.</exception>
    public Task<string> WriteVariableAsync(object value, ISet<string> secrets) => WriteAsync(value, secrets, 0);

    /// <summary>Writes an argument. Nodes do not insert secrets there.</summary>
    /// <returns>The text for the file.</returns>
    /// <exception cref="SwarmException">The value refers to a resource that is not deployed, or has an unknown format.</exception>
    public Task<string> WriteArgumentAsync(object value) => WriteAsync(value, null, 0);

    // A connection string can be a part of a URL, and contain encoded values itself. So a value can have several encodings.
    private async Task<string> WriteAsync(object? value, ISet<string>? secrets, int encodings) =>
        value switch
        {
            EndpointReference endpoint => await WriteAsync(endpoint.Property(EndpointProperty.Url), secrets, encodings),
            EndpointReferenceExpression endpoint => await WriteEndpointAsync(endpoint, secrets, encodings),

            // A parameter can also be the connection string of a resource.
            ParameterResource parameter => WriteParameter(parameter, secrets, encodings),
            ConnectionStringReference reference => await WriteAsync(reference.Resource.ConnectionStringExpression, secrets, encodings),
            IResourceWithConnectionString resource => await WriteAsync(resource.ConnectionStringExpression, secrets, encodings),
            ReferenceExpression expression => await WriteExpressionAsync(expression, secrets, encodings),
            IValueProvider source => variables.Add(GetLabel(source), source, encodings),
            IFormattable formattable => WriteText(formattable.ToString(null, CultureInfo.InvariantCulture), secrets, encodings),
            _ => WriteText(value?.ToString() ?? "", secrets, encodings),
        };

    private static string GetLabel(IValueProvider source) =>
        (source as IManifestExpressionProvider)?.ValueExpression ?? source.GetType().Name;

    private static string WriteText(string text, ISet<string>? secrets, int encodings) =>
        Escape(ComposeVariable.Encode(text, encodings), secrets is not null);

    private string WriteParameter(ParameterResource parameter, ISet<string>? secrets, int encodings)
    {
        if (!parameter.Secret)
        {
            return variables.Add(parameter.Name, parameter, encodings);
        }

        if (secrets is null)
        {
            Warnings.Add(
                $"{parameter.Name} is secret, but an argument contains it. Everybody who can read services can see it: use WithEnvironment"
            );
            return variables.Add(parameter.Name, parameter, encodings, isSecret: true);
        }

        string secret = variables.AddSecret(parameter.Name, parameter, encodings);
        secrets.Add(secret);
        return $$$"""{{secret "{{{secret}}}"}}""";
    }

    private async Task<string> WriteEndpointAsync(EndpointReferenceExpression expression, ISet<string>? secrets, int encodings)
    {
        EndpointReference reference = expression.Endpoint;
        if (services.FindEndpoint(reference) is { } endpoint)
        {
            return WriteText(endpoint.GetText(ApplicationServices.GetName(reference.Resource), expression.Property), secrets, encodings);
        }

        return reference.Resource.GetComputeEnvironment() is { } other && other != environment
            ? await WriteAsync(other.GetEndpointPropertyExpression(expression), secrets, encodings)
            : throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"a resource uses the endpoint {reference.EndpointName} of {reference.Resource.Name}, which is not deployed. "
                    + "Only projects and containers are deployed: use PublishAsDockerFile for programs"
            );
    }

    private async Task<string> WriteExpressionAsync(ReferenceExpression expression, ISet<string>? secrets, int encodings)
    {
        if (expression.IsConditional)
        {
            string? condition = await expression.Condition!.GetValueAsync(cancellationToken);
            bool isMatch = string.Equals(condition, expression.MatchValue, StringComparison.OrdinalIgnoreCase);
            return await WriteAsync(isMatch ? expression.WhenTrue : expression.WhenFalse, secrets, encodings);
        }

        // Only the fixed parts of the text need the escapes. So the numbers of the values take their places at first, between marks.
        object[] numbers = [.. expression.ValueProviders.Select(static (_, i) => $"{Mark}{i}{Mark}")];
        string[] parts = string.Format(CultureInfo.InvariantCulture, expression.Format, numbers).Split(Mark);
        var text = new StringBuilder();
        for (int i = 0; i < parts.Length; i++)
        {
            if (i % 2 == 0)
            {
                text.Append(WriteText(parts[i], secrets, encodings));
                continue;
            }

            int number = int.Parse(parts[i], CultureInfo.InvariantCulture);
            int all = encodings + CountEncodings(expression.StringFormats[number]);
            text.Append(await WriteAsync(expression.ValueProviders[number], secrets, all));
        }

        return text.ToString();
    }

    // Aspire has only one format, and ignores its case.
    private static int CountEncodings(string? format)
    {
        if (format is null)
        {
            return 0;
        }

        if (string.Equals(format, "uri", StringComparison.OrdinalIgnoreCase))
        {
            return 1;
        }

        throw new SwarmException(
            SwarmErrorCode.FailedPrecondition,
            $"a value of the application has the unknown format \"{format}\": use uri, or no format"
        );
    }
}
