// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core.Internal;

namespace Swarm.Runtime.Internal;

/// <summary>Expands templates for controllers.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TaskTemplateExtensions
{
    /// <summary>Expands a template string. An invalid template is fatal to the task.</summary>
    /// <param name="template">The template context.</param>
    /// <param name="what">A description of the value for error messages, such as "environment variable X".</param>
    /// <returns>The expanded string.</returns>
    /// <exception cref="TaskControllerException">The template is invalid or not supported.</exception>
    public static string Expand(this TaskTemplate template, string text, string what)
    {
        ArgumentNullException.ThrowIfNull(template);
        try
        {
            return template.Expand(text);
        }
        catch (FormatException e)
        {
            throw new TaskControllerException($"cannot expand the template in {what}: {e.Message}", e);
        }
    }

    /// <summary>Expands the value of an environment variable.</summary>
    /// <param name="template">The template context.</param>
    /// <param name="variable">The variable, in the form NAME=VALUE. A bare name is returned unchanged.</param>
    /// <returns>The variable with the expanded value.</returns>
    /// <exception cref="TaskControllerException">The template is invalid or not supported.</exception>
    public static string ExpandVariable(this TaskTemplate template, string variable)
    {
        ArgumentNullException.ThrowIfNull(variable);
        int equals = variable.IndexOf('=', StringComparison.Ordinal);
        return equals < 0
            ? variable
            : variable[..(equals + 1)] + template.Expand(variable[(equals + 1)..], $"environment variable {variable[..equals]}");
    }
}
