// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Aspire.Hosting.ApplicationModel;
using Swarm.Core;

namespace Swarm.Aspire.Composing;

/// <summary>
/// Converts Aspire values to Compose strings. Secrets in environment variables become templates that nodes expand at container start, which
/// keeps their values out of the service spec. Not thread-safe.
/// </summary>
/// <param name="environment">The target environment.</param>
/// <param name="services">The services being deployed.</param>
/// <param name="variables">Collects the file's variables.</param>
/// <param name="cancellationToken">Cancels value resolution.</param>
internal sealed class ValueWriter(
    SwarmEnvironmentResource environment,
    ApplicationServices services,
    ComposeVariables variables,
    CancellationToken cancellationToken
)
{
    // A delimiter that is not expected in application strings.
    private const char Mark = '\u0001';

    /// <summary>Gets the warnings raised during conversion.</summary>
    public SortedSet<string> Warnings { get; } = new(StringComparer.Ordinal);

    /// <summary>Escapes a string against Compose interpolation and template expansion.</summary>
    /// <param name="isTemplate">True for environment variables, which nodes expand as templates.</param>
    /// <returns>The escaped string.</returns>
    public static string Escape(string text, bool isTemplate = false)
    {
        string escaped = text.Replace("$", "$$", StringComparison.Ordinal);
        return isTemplate ? escaped.Replace("{{", """{{"{{"}}""", StringComparison.Ordinal) : escaped;
    }

    /// <summary>Writes the value of an environment variable.</summary>
    /// <param name="value">The Aspire value.</param>
    /// <param name="secrets">Receives the names of the secrets that the value references.</param>
    /// <returns>The Compose string.</returns>
    /// <exception cref="SwarmException">The value refers to a resource that is not deployed, or has an unknown format.</exception>
    public Task<string> WriteVariableAsync(object value, ISet<string> secrets) => WriteAsync(value, secrets, 0);

    /// <summary>Writes a command-line argument. Nodes do not expand secret templates in arguments.</summary>
    /// <returns>The Compose string.</returns>
    /// <exception cref="SwarmException">The value refers to a resource that is not deployed, or has an unknown format.</exception>
    public Task<string> WriteArgumentAsync(object value) => WriteAsync(value, null, 0);

    // Encodings can nest: a connection string that contains encoded values may itself be part of a URL.
    private async Task<string> WriteAsync(object? value, ISet<string>? secrets, int encodings) =>
        value switch
        {
            EndpointReference endpoint => await WriteAsync(endpoint.Property(EndpointProperty.Url), secrets, encodings),
            EndpointReferenceExpression endpoint => await WriteEndpointAsync(endpoint, secrets, encodings),

            // A parameter can also serve as a connection string, so match it first.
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
                $"{parameter.Name} is a secret but is passed as an argument, where anyone who can read services can see it: use "
                    + "WithEnvironment"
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

        // Only the literal parts need escaping. Format with delimited indexes as placeholders, then split the literals from the values.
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

    // Aspire defines only the "uri" format, which is case-insensitive.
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
            $"an application value has the unknown format \"{format}\": use uri, or no format"
        );
    }
}
